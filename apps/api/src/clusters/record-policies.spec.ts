import {
  clusterByName,
  createCredentialRing,
  issueWriterCredential,
  newTimestampedId,
  readPolicy,
} from '@etcd-kloset/kloset';
import { createMemoryStorage, newStore, putRecord } from '@etcd-kloset/kloset/testing';
import { type Boot, buildConfigurationFromObject } from '@etcd-kloset/platform';
import { createPolicyRecorder } from './record-policies.ts';

it('the API records the policy of a definition with its writer key, and again after a change', async () => {
  const { store, bundle } = await newStore(createMemoryStorage());
  const cluster = clusterByName(store, createCredentialRing(issueWriterCredential(bundle)), 'prod');
  await putRecord(cluster, { id: newTimestampedId(new Date()), cluster: 'prod' });
  const config = buildConfigurationFromObject({
    stores: { main: { url: '/srv/main' } },
    clusters: { prod: { store: 'main', endpoints: ['http://127.0.0.1:1'] } },
  });
  const definition = { ...config.clusters['prod']! };
  const registry = { list: () => [{ ...definition }], getFromStore: () => definition };
  const runRound = createPolicyRecorder({
    config,
    log: console,
    registry,
    stores: { open: () => cluster },
  } as unknown as Boot);
  const { signal } = new AbortController();
  for (const seconds of [600, 1200]) {
    definition.objectiveSeconds = seconds;
    await runRound(signal);
    await runRound(signal);
    expect((await readPolicy(cluster)).policy?.rpoMs).toBe(seconds * 1000);
  }
});
