import { clusterByName, isObjectError, listClusterIds } from '@etcd-kloset/kloset';
import { backsItselfUp, type Boot, PlatformError, recordConfiguredPolicy } from '@etcd-kloset/platform';
import { mapWithYields } from '@etcd-kloset/timing';

/**
 * Returns a round that records the policy of each new or changed definition, so that `status` knows it also where no
 * maintenance worker runs. A definition is recorded once it has lasted for a round, which lets that worker's stronger key
 * come first at a start.
 */
export function createPolicyRecorder(
  boot: Pick<Boot, 'config' | 'log' | 'registry' | 'stores'>,
): (signal: AbortSignal) => Promise<void> {
  const { log, registry, stores } = boot;
  let isRecordedByDefinition = new Map<string, boolean>();
  return async (signal) => {
    const definitions = (await registry.list()).filter((each) => !backsItselfUp(each));
    const keys = await mapWithYields(definitions, (each) => JSON.stringify(each));
    const pending = definitions.filter((_, index) => isRecordedByDefinition.get(keys[index]!) === false);
    isRecordedByDefinition = new Map(keys.map((key) => [key, isRecordedByDefinition.get(key) ?? false]));
    for (const [name, inStore] of Map.groupBy(pending, ({ store }) => store)) {
      try {
        const { store, ring } = await stores.open(name, 'read');
        const existingIds = new Set(await listClusterIds(store));
        for (const definition of inStore) {
          if (signal.aborted) return;
          const cluster = clusterByName(store, ring, definition.name);
          if (!existingIds.has(cluster.id)) continue;
          const isRecorded = await recordConfiguredPolicy(boot, name, cluster, definition).then(
            () => true,
            (error: unknown) => {
              if (!isObjectError(error) && !(error instanceof PlatformError)) throw error;
              log.debug('Could not record the policy of a cluster. The next round tries again.', {
                cluster: definition.name,
                error,
              });
              return false;
            },
          );
          isRecordedByDefinition.set(JSON.stringify(definition), isRecorded);
        }
      } catch (error) {
        log.debug('Could not record the policies of a store. The next round tries again.', {
          store: name,
          error,
        });
      }
    }
  };
}
