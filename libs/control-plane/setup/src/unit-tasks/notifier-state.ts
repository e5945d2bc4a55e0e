/* Where a host's units remember which notifications they have sent. */
import { describeError, isKlosetError } from '@etcd-kloset/errors';
import { type Cluster, writeMonitoringRecord } from '@etcd-kloset/kloset';
import { type NotifierState, type NotifierStateStore } from '@etcd-kloset/notify';
import { openStateFile } from './state-files.ts';
import { type UnitContext } from './unit-context.ts';

/**
 * Opens the notification state that the hosts share in the store. A local copy prevents repeated notifications while
 * the store rejects writes. Of the two, the state with the higher `revision` is used.
 */
export function openSharedNotifierState(
  context: UnitContext,
  cluster: Cluster,
  record: unknown,
): NotifierStateStore {
  const localStateStore = openLocalNotifierState(context, `cluster-${cluster.id}`);
  const sharedState = parseNotifierState(record);
  let sharedStateVersion = sharedState?.revision ?? 0;
  return {
    async load() {
      const localCopy = await localStateStore.load();
      return localCopy !== undefined && localCopy.revision >= sharedStateVersion ? localCopy : sharedState;
    },
    async save(state) {
      await localStateStore.save(state);
      if (state.revision <= sharedStateVersion) return;
      try {
        await writeMonitoringRecord(cluster, 'notified', state);
        sharedStateVersion = state.revision;
      } catch (error) {
        if (!isKlosetError(error)) throw error;
        context.report.warn(`other hosts may repeat a notification: ${error.message}`);
        // Stop writing the state to the store, because further attempts would only delay the notifications of this round.
        sharedStateVersion = Infinity;
      }
    },
  };
}

export function openLocalNotifierState(context: UnitContext, name: string): NotifierStateStore {
  const file = openStateFile(context, `${name}.json`);
  return {
    async load() {
      const text = (await file.load())?.toString() ?? 'null';
      try {
        return parseNotifierState(JSON.parse(text));
      } catch (error) {
        context.report.warn(`${name}.json in the unit's state folder is damaged: ${describeError(error)}`);
        return undefined;
      }
    },
    save: (state) => file.save(JSON.stringify(state)),
  };
}

function parseNotifierState(value: unknown): NotifierState | undefined {
  const { revision, channels } = (value ?? {}) as Partial<NotifierState>;
  return typeof revision === 'number' && typeof channels === 'object' ? (value as NotifierState) : undefined;
}
