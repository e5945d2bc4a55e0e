import { rmSync } from 'node:fs';
import { TunnelKey } from '@etcd-kloset/etcd';
import {
  type Cluster,
  clusterByName,
  clusterConfigObjectName,
  createCredentialRing,
  issueMaintenanceCredential,
  listClusterConfigNumbers,
  listJournal,
  listObsoleteConfigNames,
  openStore,
  writeClusterDefinition,
} from '@etcd-kloset/kloset';
import { openStorage } from '@etcd-kloset/storage';
import { describeWith, RedisServer, requireRedis } from '@etcd-kloset/testing';
import { type ClusterRequest } from '../config/definition-schema.ts';
import { ENDPOINT, RegistryFixture, sampleDefinition } from '../spec-support/registry-fixture.ts';
import { buildSignedEnvelope } from './definition-envelope.ts';
import { generateDefinitionKeyPair, parseDefinitionKeys } from './definition-signing-keys.ts';
import { toEditableDefinition } from './parse-definition.ts';
import { type ClusterRegistry, type RegisteredCluster } from './registry-types.ts';
import { releaseOldDefinitions } from './release-old-definitions.ts';

const { signingKey, publicKey } = generateDefinitionKeyPair();
const keys = parseDefinitionKeys(signingKey, publicKey);
const tunnelKey = 'k'.repeat(43);
const withPassword: ClusterRequest = {
  ...sampleDefinition('prod'),
  auth: { user: 'root' },
  credentials: { password: 'secret' },
};
const withTunnel: ClusterRequest = {
  ...sampleDefinition('prod'),
  credentials: { tunnelKey },
  join: { id: '0'.repeat(32), hosts: [{ endpoint: ENDPOINT, key: new TunnelKey(tunnelKey).publicKey }] },
};

await describeWith(requireRedis(), "the definitions from before a cluster's tunnel", (program) => {
  let server: RedisServer;
  let place: RegistryFixture;
  let registry: ClusterRegistry;
  let cluster: Cluster;

  beforeAll(async () => {
    server = await RedisServer.start(program);
  });
  afterAll(() => server.stop());
  beforeEach(async () => {
    place = await RegistryFixture.make(server.url);
    registry = place.newRegistry({ definitionKeys: keys });
    const storage = await openStorage(place.main.pathInFolder('store'));
    place.closing.push(() => storage.close());
    const ring = createCredentialRing(issueMaintenanceCredential(place.main.bundle));
    cluster = clusterByName(await openStore(storage), ring, 'prod');
  });
  afterEach(() => place.remove());

  async function join(): Promise<RegisteredCluster> {
    await registry.save(withPassword);
    return registry.save(withTunnel);
  }

  async function countReleased(known: RegisteredCluster, definitionKeys = keys): Promise<number> {
    await releaseOldDefinitions(cluster, known, definitionKeys);
    const ids = await listClusterConfigNumbers(cluster);
    return (await listObsoleteConfigNames(cluster, ids, await listJournal(cluster), false)).length;
  }

  it('are released once, and later versions stay', async () => {
    const edited = await registry.save({ ...toEditableDefinition(await join()), labels: { team: 'red' } });
    expect([await countReleased(edited), await countReleased(edited)]).toEqual([1, 1]);
    expect(await listJournal(cluster)).toHaveLength(1);
  });

  it('cost no request for a cluster that has always had a tunnel, or has none', async () => {
    const withoutStore = { ...cluster, store: undefined as never };
    for (const request of [withTunnel, withTunnel, withPassword, withPassword])
      await expect(
        releaseOldDefinitions(withoutStore, await registry.save(request), keys),
      ).resolves.toBeUndefined();
  });

  it('stay in a store that lacks the new definition, or has only an unsigned imitation of it', async () => {
    const joined = await join();
    rmSync(place.main.pathInFolder(`store/${clusterConfigObjectName(cluster.id, 2)}`));
    expect(await countReleased(joined)).toBe(0);
    const imitation = { ...toEditableDefinition(joined), storedSecrets: joined.storedSecrets };
    const definition = buildSignedEnvelope(cluster.ring, 'prod', imitation);
    await writeClusterDefinition(cluster, 'prod', { definition }, new Date());
    expect(await countReleased(joined)).toBe(0);
    expect(await countReleased(joined, parseDefinitionKeys(undefined, undefined))).toBe(1);
  });
});
