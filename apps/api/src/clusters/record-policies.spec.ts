import {
  clusterByName,
  createCredentialRing,
  issueWriterCredential,
  newTimestampedId,
  readPolicy,
} from '@etcd-kloset/kloset';
import { createMemoryStorage, newStore, putRecord } from '@etcd-kloset/kloset/testing';
import { type Boot, buildConfigurationFromObject } from '@etcd-kloset/platform';
import { pollUntil } from '@etcd-kloset/timing';
import { startPolicyRecorder } from './record-policies.ts';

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
  const recorder = startPolicyRecorder(
    { config, log: console, registry, stores: { open: () => cluster } } as unknown as Boot,
    1,
  );
  try {
    for (const seconds of [600, 1200]) {
      definition.objectiveSeconds = seconds;
      const isRecorded = async (): Promise<boolean> =>
        (await readPolicy(cluster)).policy?.rpoMs === seconds * 1000;
      expect(await pollUntil(isRecorded, { intervalMs: 5, timeoutMs: 20_000, onTimeout: () => false })).toBe(
        true,
      );
    }
  } finally {
    await recorder.stop();
  }
});
