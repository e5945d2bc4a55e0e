import { chmodSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { keys } from '@etcd-kloset/jobs/internal';
import {
  clusterByName,
  clusterConfigObjectName,
  createCredentialRing,
  ensureClusterConfigObject,
  readClusterDefinition,
  issueWriterCredential,
  type KeyRing,
  openStore,
  writeClusterDefinition,
} from '@etcd-kloset/kloset';
import { openStorage } from '@etcd-kloset/storage';
import { describeWith, RedisServer, requireRedis } from '@etcd-kloset/testing';
import { parseDefinitionKeys, generateDefinitionKeyPair } from './definition-signing-keys.ts';
import { buildSignedEnvelope } from './definition-envelope.ts';
import { toEditableDefinition } from './parse-definition.ts';
import { createRegistryCache } from './registry-cache.ts';
import { signAndStoreDefinition, listUnsignedDefinitions } from './sign-definitions.ts';
import {
  captureErrorCode,
  sampleDefinition,
  ENDPOINT,
  listClusterVersions,
  RegistryFixture,
} from '../spec-support/registry-fixture.ts';

type Change = Parameters<typeof writeClusterDefinition>[2];

await describeWith(requireRedis(), 'the authentication of cluster definitions', (program) => {
  let server: RedisServer;
  let place: RegistryFixture;

  beforeAll(async () => {
    server = await RedisServer.start(program);
  });
  afterAll(() => server.stop());
  beforeEach(async () => {
    place = await RegistryFixture.make(server.url);
  });
  afterEach(() => place.remove());

  /** Writes a definition directly to the store, as any holder of this key could. */
  async function writeWith(ring: KeyRing, cluster: string, what: Change): Promise<void> {
    const storage = await openStorage(place.main.pathInFolder('store'));
    await writeClusterDefinition(
      clusterByName(await openStore(storage), ring, cluster),
      cluster,
      what,
      new Date(),
    );
    await storage.close();
  }

  it('reads a definition that release 0.4 has stored beside a fallback for older releases', async () => {
    const saveAndReadEnvelope = async (definition: ReturnType<typeof sampleDefinition>): Promise<object> => {
      await place.newRegistry().save(definition);
      return (await createRegistryCache(place.redis).listEntries([])).entries[0]!.sealed as object;
    };
    const limited = sampleDefinition('prod', { allowedEndpoints: ['*.example.net'] });
    const full = await saveAndReadEnvelope(limited);
    const fallback = await saveAndReadEnvelope(sampleDefinition('prod', { onlyEndpoints: true }));
    await writeWith(createCredentialRing(issueWriterCredential(place.main.bundle)), 'prod', {
      definition: { ...fallback, full },
    });
    expect(await place.newRegistry().getFromStore('prod')).toMatchObject({
      ...limited,
      onlyEndpoints: false,
    });
  });

  describe('an unauthenticated definition', () => {
    const evil = sampleDefinition('prod', {
      endpoints: ['evil.example.net:2379'],
      auth: { user: 'root', passwordFile: 'other-team/password' },
    });

    const writeAs = (cluster: string, what: Change): Promise<void> =>
      writeWith(createCredentialRing(issueWriterCredential(place.main.bundle, cluster)), cluster, what);

    it('from a single-cluster key is ignored and reported, and a store-wide key can replace it', async () => {
      const ring = createCredentialRing(issueWriterCredential(place.main.bundle, 'prod'));
      await writeAs('prod', { definition: buildSignedEnvelope(ring, 'prod', evil) });
      const registry = place.newRegistry();
      expect(await registry.rebuildCache()).toEqual([
        expect.objectContaining({ kind: 'unreadable', store: 'main', cluster: 'prod' }),
      ]);
      expect(await registry.get('prod')).toBeUndefined();
      expect(await registry.list()).toEqual([]);
      expect((await registry.save(sampleDefinition('prod'), 'new')).version).toBe(2);
      expect((await registry.get('prod'))?.endpoints).toEqual([ENDPOINT]);
    });

    it('that was moved from another cluster is ignored', async () => {
      const registry = place.newRegistry();
      await registry.save(sampleDefinition('test'));
      const [entry] = (await createRegistryCache(place.redis).listEntries([])).entries;
      await writeAs('prod', { definition: entry!.sealed });
      await registry.rebuildCache();
      expect(await listClusterVersions(registry)).toEqual(['main/test@1']);
    });

    it('that was written directly to Redis is ignored', async () => {
      const registry = place.newRegistry();
      await registry.save(sampleDefinition('prod'));
      const ring = createCredentialRing(issueWriterCredential(place.other.bundle));
      for (const rawEnvelope of [
        buildSignedEnvelope(ring, 'prod', evil),
        { v: 1, epoch: 1, text: JSON.stringify(evil), store: '', cluster: '' },
        evil,
        'x',
      ]) {
        await place.redis.client.hset(
          keys.registry(place.redis.prefix),
          'main/prod',
          JSON.stringify({ version: 9, sealed: rawEnvelope }),
        );
        expect(await registry.get('prod')).toBeUndefined();
        expect(await registry.list()).toEqual([]);
        expect(registry.listProblems()).toHaveLength(1);
      }
      await place.redis.client.hset(
        keys.registry(place.redis.prefix),
        'main/prod',
        'garbage',
        'garbage',
        'x',
      );
      await registry.rebuildCache();
      expect((await registry.get('prod'))?.endpoints).toEqual([ENDPOINT]);
    });

    it('cannot change the labels that its cluster has after a removal', async () => {
      const registry = place.newRegistry();
      await registry.save(sampleDefinition('prod', { labels: { team: 'a' } }));
      const text = JSON.stringify(sampleDefinition('prod', { labels: { team: 'b' } }));
      await writeAs('prod', { definition: { v: 1, epoch: 1, text, cluster: '' } });
      await writeAs('prod', 'removed');
      await registry.rebuildCache();
      expect(registry.getRemovedClusterLabels('prod')).toEqual({ team: 'a' });
    });

    it('can remove its own cluster', async () => {
      const registry = place.newRegistry();
      await registry.save(sampleDefinition('prod'));
      await registry.save(sampleDefinition('test'));
      await writeAs('prod', 'removed');
      await registry.rebuildCache();
      expect(await listClusterVersions(registry)).toEqual(['main/test@1']);
    });
  });

  describe('with an API signing key, the registry', () => {
    const pair = generateDefinitionKeyPair();
    const api = parseDefinitionKeys(pair.signingKey, pair.publicKey);
    const worker = parseDefinitionKeys(undefined, pair.publicKey);
    const evil = sampleDefinition('prod', { endpoints: ['evil.example.net:2379'] });
    /** A definition that any store-wide writer or maintenance key could produce. */
    const forge = (): object =>
      buildSignedEnvelope(createCredentialRing(issueWriterCredential(place.main.bundle)), 'prod', evil);
    const putIntoStore = (what: Change): Promise<void> =>
      writeWith(createCredentialRing(issueWriterCredential(place.main.bundle)), 'prod', what);
    const putIntoRedis = (version: number, rawEnvelope: unknown): Promise<unknown> =>
      place.redis.client.hset(
        keys.registry(place.redis.prefix),
        'main/prod',
        JSON.stringify({ version, sealed: rawEnvelope }),
      );
    const copied = async () => (await createRegistryCache(place.redis).listEntries([])).entries[0]!;

    it('uses what it signed, and nothing that has only a store MAC', async () => {
      const registry = place.newRegistry({ definitionKeys: api });
      const saved = await registry.save(sampleDefinition('prod'), 'new');
      const reader = place.newRegistry({ definitionKeys: worker });
      expect(await reader.getFromStore('prod')).toEqual(saved);
      // A process without the public key still accepts the store MAC.
      expect(await place.newRegistry().getFromStore('prod')).toMatchObject({
        endpoints: [ENDPOINT],
        version: 1,
      });
      const { api: signature } = (await copied()).sealed as { api: object };
      for (const change of [{}, { api: signature }]) {
        await putIntoStore({ definition: { ...forge(), ...change } });
        await place.redis.client.flushall();
        const later = place.newRegistry({ definitionKeys: worker });
        expect(await later.rebuildCache()).toEqual([
          expect.objectContaining({ message: expect.stringContaining('services sign') as string }),
        ]);
        expect(await later.get('prod')).toBeUndefined();
        expect(await later.getFromStore('prod')).toBeUndefined();
      }
      expect((await registry.save(sampleDefinition('prod'), 'new')).version).toBe(4);
      expect(await place.newRegistry({ definitionKeys: worker }).getFromStore('prod')).toMatchObject({
        version: 4,
      });
    });

    it('ignores an older definition that is replayed in Redis or in the store', async () => {
      const registry = place.newRegistry({ definitionKeys: api });
      await registry.save(sampleDefinition('prod', { endpoints: ['old.example.net:2379'] }));
      const old = await copied();
      await registry.save(sampleDefinition('prod'));
      for (const version of [1, 2, 9]) {
        await putIntoRedis(version, old.sealed);
        const reader = place.newRegistry({ definitionKeys: worker });
        expect(await reader.getFromStore('prod')).toMatchObject({ endpoints: [ENDPOINT], version: 2 });
        // Without the API's key, the store still decides which version is newest.
        await putIntoRedis(version, old.sealed);
        expect(await place.newRegistry().getFromStore('prod')).toMatchObject({
          endpoints: [ENDPOINT],
          version: 2,
        });
      }
      await putIntoStore({ definition: old.sealed });
      await place.redis.client.flushall();
      const reader = place.newRegistry({ definitionKeys: worker });
      expect(await reader.getFromStore('prod')).toBeUndefined();
      expect(reader.listProblems()).toEqual([
        expect.objectContaining({
          message: expect.stringContaining('was replayed over a newer one') as string,
        }),
      ]);
      // The replayed definition does not block a new registration.
      expect((await registry.save(sampleDefinition('prod'), 'new')).version).toBe(4);
      expect(await place.newRegistry({ definitionKeys: worker }).getFromStore('prod')).toMatchObject({
        version: 4,
      });
    });

    it('falls back to the previous definition if the newest is corrupt, also in the copy that an earlier release made of it', async () => {
      const registry = place.newRegistry({ definitionKeys: api });
      await registry.save(sampleDefinition('prod'));
      await registry.save(sampleDefinition('prod', { proof: 'none' }));
      const storage = await openStorage(place.main.pathInFolder('store'));
      const ring = createCredentialRing(issueWriterCredential(place.main.bundle));
      const cluster = clusterByName(await openStore(storage), ring, 'prod');
      const newest = path.join(place.main.pathInFolder('store'), clusterConfigObjectName(cluster.id, 2));
      chmodSync(newest, 0o600);
      writeFileSync(newest, readFileSync(newest).fill(0, 40, 50));
      await ensureClusterConfigObject(cluster, 'prod', ['00000001', '00000002'], new Date());
      await place.redis.client.flushall();
      const read = () => place.newRegistry({ definitionKeys: worker }).getFromStore('prod');
      expect(await read()).toMatchObject({ version: 1, proof: 'all' });
      const { definition } = (await readClusterDefinition(cluster))!;
      await writeClusterDefinition(cluster, 'prod', { definition }, new Date());
      await storage.close();
      expect(await read()).toMatchObject({ version: 4, proof: 'all' });
    });

    it('enforces the signed secrets folder despite tampering', async () => {
      const auth = { user: 'root', passwordFile: 'red/password' };
      const registry = place.newRegistry({ definitionKeys: api });
      await registry.save(sampleDefinition('prod', { auth }), 'new', { secretsFolder: 'red' });
      const { secretsFolder: _, ...wide } = (await copied()).sealed as { secretsFolder: string };
      await putIntoRedis(1, wide);
      const reader = place.newRegistry({ definitionKeys: worker });
      // The store still has the signed original.
      expect(await reader.get('prod')).toMatchObject({ secretsFolder: 'red' });
    });

    it('uses a definition as soon as an administrator has signed it', async () => {
      await place.newRegistry().save(sampleDefinition('prod'));
      const reader = place.newRegistry({ definitionKeys: worker });
      expect(await reader.get('prod')).toBeUndefined();
      const storage = await openStorage(place.main.pathInFolder('store'));
      const ring = createCredentialRing(issueWriterCredential(place.main.bundle));
      const store = await openStore(storage);
      const [found] = await listUnsignedDefinitions(store, ring, api.known);
      await signAndStoreDefinition(store, ring, found!, api.signing!, new Date());
      await storage.close();
      expect(await reader.get('prod')).toMatchObject({ version: 2 });
      expect((await copied()).version).toBe(2);
    });

    it('signs nothing unreviewed, and writes nothing that workers would ignore', async () => {
      await place.newRegistry().save(sampleDefinition('prod'));
      const before = parseDefinitionKeys(pair.signingKey, undefined);
      const registry = place.newRegistry({ definitionKeys: before });
      const found = (await registry.getFromStore('prod'))!;
      expect(found.isSigned).toBe(false);
      const again = await registry.save(toEditableDefinition(found), found.version, found);
      expect(again.isSigned).toBe(false);
      expect(await place.newRegistry({ definitionKeys: worker }).get('prod')).toBeUndefined();
      expect((await registry.save(toEditableDefinition(found), again.version)).isSigned).toBe(true);
      expect(await place.newRegistry({ definitionKeys: worker }).get('prod')).toMatchObject({ version: 3 });
      expect(
        await captureErrorCode(place.newRegistry({ definitionKeys: worker }).save(sampleDefinition('prod'))),
      ).toBe('definitions.no-key');
    });
  });
});
