import { randomBytes } from 'node:crypto';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import {
  addEpoch,
  clusterByName,
  createCredentialRing,
  decryptOwnerOnlyAttachment,
  encodeCredential,
  issueMaintenanceCredential,
  issueWriterCredential,
  openStore,
  createOwnerRing,
  readClusterDefinition,
  writeClusterDefinition,
} from '@etcd-kloset/kloset';
import { openStorage } from '@etcd-kloset/storage';
import { describeWith, makeCertificates, RedisServer, requireRedis } from '@etcd-kloset/testing';
import { type Credentials } from '../config/credentials-schema.ts';
import { type ClusterRequest } from '../config/definition-schema.ts';
import {
  captureErrorCode,
  sampleDefinition,
  ENDPOINT,
  RegistryFixture,
} from '../spec-support/registry-fixture.ts';
import { type ClusterRegistry, type ClusterSecrets } from './registry-types.ts';
import { parseDefinitionKeys, generateDefinitionKeyPair } from './definition-signing-keys.ts';
import { type DefinitionEnvelope, readSecretsPayload, buildSignedEnvelope } from './definition-envelope.ts';
import { toEditableDefinition } from './parse-definition.ts';
import { createRegistryCache } from './registry-cache.ts';
import { SecretsCipher } from './secrets-cipher.ts';
import { signAndStoreDefinition, listUnsignedDefinitions } from './sign-definitions.ts';

await describeWith(requireRedis(), 'stored credentials and attachments', (program) => {
  let server: RedisServer;
  let place: RegistryFixture;
  let registry: ClusterRegistry;
  let credentials: Required<Omit<Credentials, 'tunnelKey'>>;
  let otherCa: string;
  let otherKey: string;
  const attachments = [{ name: 'keys.yaml', content: Buffer.from('the CA key').toString('base64') }];

  beforeAll(async () => {
    server = await RedisServer.start(program);
  });
  afterAll(() => server.stop());
  beforeEach(async () => {
    place = await RegistryFixture.make(server.url);
    const certificates = await makeCertificates(place.other.pathInFolder('pki'));
    const client = await certificates.client('root');
    const read = (file: string): string => readFileSync(file, 'utf8');
    credentials = {
      ca: read(certificates.ca),
      cert: read(client.cert),
      key: read(client.key),
      password: 'hunter2',
    };
    [otherCa, otherKey] = [read(certificates.stranger.ca), read(certificates.stranger.client.key)];
    registry = place.newRegistry();
    await registry.save(request({ credentials, attachments }));
  });
  afterEach(() => place.remove());

  const request = (more: Partial<ClusterRequest> = {}): ClusterRequest => ({
    ...sampleDefinition('prod'),
    auth: { user: 'root' },
    ...more,
  });
  const read = async (from = registry): Promise<ClusterSecrets> =>
    from.readSecrets((await from.getFromStore('prod'))!);
  async function openCluster(): Promise<ReturnType<typeof clusterByName>> {
    const storage = await openStorage(place.main.pathInFolder('store'));
    place.closing.push(() => storage.close());
    return clusterByName(
      await openStore(storage),
      createCredentialRing(issueWriterCredential(place.main.bundle)),
      'prod',
    );
  }

  it('are read from the store by another process after Redis was emptied, and never copied to Redis', async () => {
    await place.redis.client.flushall();
    const other = place.newRegistry();
    expect((await read(other)).credentials).toEqual(credentials);
    await other.save(request({ objectiveSeconds: 600 }));
    const [entry] = (await createRegistryCache(place.redis).listEntries([])).entries;
    expect(entry!.raw).toContain('storedSecrets');
    expect(entry!.raw).not.toMatch(/payload|hunter2|BEGIN/);
  });

  it('cannot be decrypted with a maintenance key, and attachments not with a writer key either', async () => {
    const cluster = await openCluster();
    const payload = readSecretsPayload((await readClusterDefinition(cluster))!.definition);
    const maintenanceCipher = new SecretsCipher(
      createCredentialRing(issueMaintenanceCredential(place.main.bundle)),
      undefined,
    );
    const saved = (await registry.getFromStore('prod'))!;
    expect(() => maintenanceCipher.decryptCredentials(saved, payload)).toThrow('maintenance key');
    const { encrypted } = (await read()).attachments[0]!;
    await expect(decryptOwnerOnlyAttachment(cluster.ring, cluster.id, encrypted, 'a')).rejects.toThrow(
      "owner's key",
    );
    const plain = await decryptOwnerOnlyAttachment(
      createOwnerRing(place.main.bundle),
      cluster.id,
      encrypted,
      'a',
    );
    expect(Buffer.from(plain).toString()).toBe('the CA key');
  });

  it('are kept when a change omits them, and deleted when it removes them', async () => {
    const before = await read();
    await registry.save(
      toEditableDefinition({ ...(await registry.getFromStore('prod'))!, objectiveSeconds: 600 }),
    );
    await registry.save(request({ credentials: { password: 'new' } }));
    expect(await read()).toEqual({ ...before, credentials: { ...credentials, password: 'new' } });
    await registry.save(
      request({ auth: undefined, credentials: { cert: null, key: null }, attachments: [] }),
    );
    expect(await read()).toEqual({ credentials: { ca: credentials.ca }, attachments: [] });
  });

  it('do not return with a cluster that is removed and registered again', async () => {
    await registry.remove('prod');
    await registry.save(sampleDefinition('prod'));
    expect(await read()).toEqual({ credentials: {}, attachments: [] });
  });

  it('must be entered again after any change of their destination', async () => {
    const changes: Partial<ClusterRequest>[] = [
      { endpoints: ['other.example.net:2379'] },
      { endpoints: [ENDPOINT, 'other.example.net:2379'] },
      { endpoints: [`http://${ENDPOINT}`] },
      { endpoints: ['other.example.net:2379'], credentials: { password: 'hunter2' } },
      { tls: { insecureSkipVerify: true } },
      { tls: { serverName: 'other' } },
      { tls: { caFile: 'other.pem' } },
      { credentials: { ca: otherCa } },
      { credentials: { ca: null } },
      { auth: { user: 'other' } },
    ];
    for (const change of changes)
      expect([change, await captureErrorCode(registry.save(request(change)))]).toEqual([
        change,
        'cluster.credentials-required',
      ]);
    const { key, password } = credentials;
    await registry.save(request({ endpoints: ['other.example.net:2379'], credentials: { key, password } }));
    expect((await read()).credentials).toEqual(credentials);
  });

  it('cannot get a route for port-forwarding, or the hosts of a join job without its key', async () => {
    const portForward = { server: 'https://api.example.net:6443', pods: [] };
    const join = { id: '0'.repeat(32), hosts: [{ endpoint: ENDPOINT, key: 'A'.repeat(43) }] };
    await expect(registry.save(request({ portForward, credentials }))).rejects.toMatchObject({
      problems: [{ path: 'portForward' }],
    });
    await expect(registry.save(request({ join }))).rejects.toMatchObject({
      problems: [{ path: 'join.hosts' }],
    });
  });

  it('do not decrypt under a definition that was written with other endpoints directly to the store', async () => {
    const cluster = await openCluster();
    const stored = (await readClusterDefinition(cluster))!.definition as DefinitionEnvelope;
    const moved = { ...(JSON.parse(stored.text) as object), endpoints: ['other.example.net:2379'] };
    const rawEnvelope = {
      ...buildSignedEnvelope(cluster.ring, 'prod', moved),
      payload: readSecretsPayload(stored),
    };
    await writeClusterDefinition(cluster, 'prod', { definition: rawEnvelope }, new Date());
    expect(await captureErrorCode(read())).toBe('credentials.unreadable');
  });

  it('are refused with the field that is wrong, and the stored ones stay', async () => {
    const content = (bytes: Buffer) => [{ name: 'big', content: bytes.toString('base64') }];
    const mistakes: [Partial<ClusterRequest>, string][] = [
      [{ credentials: { ...credentials, ca: 'nonsense' } }, 'credentials.ca'],
      [{ credentials: { key: otherKey } }, 'credentials.key'],
      [{ credentials: { key: credentials.cert } }, 'credentials.key'],
      [{ credentials: { cert: null } }, 'credentials.cert'],
      [{ credentials: { password: null } }, 'credentials.password'],
      [{ credentials, auth: { user: 'root', passwordFile: 'password' } }, 'credentials.password'],
      [{ credentials, auth: undefined }, 'auth.user'],
      [{ attachments: content(Buffer.alloc(1024 * 1024 + 1)) }, 'attachments'],
      [{ attachments: content(randomBytes(900 * 1024)) }, 'attachments'],
      [{ attach: ['folder/keys.yaml'] }, 'attach'],
    ];
    for (const [change, path] of mistakes)
      await expect(registry.save(request(change))).rejects.toMatchObject({
        code: 'cluster.invalid',
        problems: [{ path }],
      });
    expect((await read()).credentials).toEqual(credentials);
    await registry.save(
      request({ attachments: content(Buffer.from(randomBytes(768 * 1024).toString('base64'))) }),
    );
    expect((await read()).attachments).toMatchObject([{ size: 1024 * 1024 }]);
  });

  it('survive a rotation of the store keys, and are encrypted with the new key at the next change', async () => {
    const credential = encodeCredential(issueWriterCredential(addEpoch(place.main.bundle)));
    writeFileSync(place.main.pathInFolder('writer'), credential);
    expect((await read()).credentials).toEqual(credentials);
    expect((await registry.save(request())).storedSecrets?.credentials?.epoch).toBe(2);
    expect((await read()).credentials).toEqual(credentials);
  });

  it('are usable from a replica that takes the place of their store', async () => {
    cpSync(place.main.pathInFolder('store'), place.main.pathInFolder('replica'), { recursive: true });
    const replica = { ...place.main.config('offsite'), url: place.main.pathInFolder('replica') };
    expect((await read(place.newRegistry({ stores: [replica] }))).credentials).toEqual(credentials);
  });

  it('survive signing with a new definitions key', async () => {
    const { signingKey, publicKey } = generateDefinitionKeyPair();
    const keys = parseDefinitionKeys(signingKey, publicKey);
    const { store, ring } = await openCluster();
    const [unsigned] = await listUnsignedDefinitions(store, ring, keys.known);
    await signAndStoreDefinition(store, ring, unsigned!, keys.signing!, new Date());
    expect((await read(place.newRegistry({ definitionKeys: keys }))).credentials).toEqual(credentials);
  });

  it('need the credentials key once it is configured, which can be replaced', async () => {
    const credentialsKeyFile = place.main.pathInFolder('credentials.key');
    const [first, second] = ['a'.repeat(32), 'b'.repeat(32)];
    const withKey = place.newRegistry({ credentialsKeyFile });
    writeFileSync(credentialsKeyFile, 'short');
    expect(await captureErrorCode(withKey.save(request()))).toBe('secret.unreadable');
    writeFileSync(credentialsKeyFile, `${first}\r\n`);
    await withKey.save(request());
    expect(await captureErrorCode(read(registry))).toBe('credentials.unreadable');
    writeFileSync(credentialsKeyFile, `${second}\n${first}\n`);
    await withKey.save(request());
    writeFileSync(credentialsKeyFile, second);
    expect((await read(withKey)).credentials).toEqual(credentials);
    // After the key is lost, entering all credentials again repairs the cluster.
    await registry.save(request({ credentials }));
    expect((await read(registry)).credentials).toEqual(credentials);
  });
});
