import { clusterByName, listClusterIds } from '@etcd-kloset/kloset';
import {
  type Background,
  backsItselfUp,
  type Boot,
  recordConfiguredPolicy,
  startBackgroundLoop,
} from '@etcd-kloset/platform';

const EVERY_MS = 60_000;

/**
 * Records the policy of each new or changed definition, so that `status` knows it also where no maintenance worker runs.
 * A definition is recorded once it has lasted for a round, which lets that worker's stronger key come first at a start.
 */
export function startPolicyRecorder(
  boot: Pick<Boot, 'config' | 'log' | 'registry' | 'stores'>,
  everyMs = EVERY_MS,
): Background {
  const { log, registry, stores } = boot;
  let isRecordedByDefinition = new Map<string, boolean>();
  return startBackgroundLoop({ name: 'policies', log, everyMs }, async (signal) => {
    const definitions = (await registry.list()).filter((each) => !backsItselfUp(each));
    const pending = definitions.filter((each) => isRecordedByDefinition.get(JSON.stringify(each)) === false);
    isRecordedByDefinition = new Map(
      definitions
        .map((each) => JSON.stringify(each))
        .map((key) => [key, isRecordedByDefinition.get(key) ?? false]),
    );
    for (const [name, inStore] of Map.groupBy(pending, ({ store }) => store)) {
      try {
        const { store, ring } = await stores.open(name, 'read');
        const existingIds = new Set(await listClusterIds(store));
        for (const definition of inStore) {
          if (signal.aborted) return;
          const cluster = clusterByName(store, ring, definition.name);
          if (!existingIds.has(cluster.id)) continue;
          await recordConfiguredPolicy(boot, name, cluster, definition);
          isRecordedByDefinition.set(JSON.stringify(definition), true);
        }
      } catch (error) {
        log.debug('Could not record the policies of a store. The next round tries again.', {
          store: name,
          error,
        });
      }
    }
  });
}
