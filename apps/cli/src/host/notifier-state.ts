/* Where a host's units remember which notifications they have sent. */
import { rename, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { describeError, isKlosetError } from '@etcd-kloset/errors';
import { readOptionalFile } from '@etcd-kloset/hosts';
import { type Cluster, readMonitoringRecord, writeMonitoringRecord } from '@etcd-kloset/kloset';
import { type NotifierState, type NotifierStateStore } from '@etcd-kloset/notify';
import { UsageError } from '../usage-error.ts';
import { type UnitInvocation } from './unit-context.ts';

/**
 * Opens the notification state that the hosts share in the store. A local copy prevents repeated notifications while
 * the store rejects writes. Of the two, the state with the higher `revision` is used.
 */
export async function openSharedNotifierState(
  invocation: UnitInvocation,
  cluster: Cluster,
): Promise<NotifierStateStore> {
  const localStateStore = openLocalNotifierState(invocation, `cluster-${cluster.id}`);
  const sharedState = parseNotifierState(await readMonitoringRecord(cluster, 'notified'));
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
        invocation.report.warn(`other hosts may repeat a notification: ${error.message}`);
        // Stop writing the state to the store, because further attempts would only delay the notifications of this round.
        sharedStateVersion = Infinity;
      }
    },
  };
}

/**
 * Read and write errors are only logged, so a full disk or a damaged state file may cause a duplicate notification, but
 * never prevents one.
 */
export function openLocalNotifierState(
  { environment, report }: UnitInvocation,
  name: string,
): NotifierStateStore {
  const folder = environment['STATE_DIRECTORY'];
  if (folder === undefined)
    throw new UsageError('STATE_DIRECTORY is not set.', 'Start the systemd unit instead of this command.');
  const file = path.join(folder, `${name}.json`);
  const warnOfStateFileError = (error: unknown): undefined => {
    report.warn(`${file}: ${describeError(error)}`);
    return undefined;
  };
  return {
    load: () =>
      readOptionalFile(file)
        .then((text) => parseNotifierState(JSON.parse(text ?? 'null')))
        .catch(warnOfStateFileError),
    save: (state) =>
      writeFile(`${file}.new`, JSON.stringify(state))
        .then(() => rename(`${file}.new`, file))
        .catch(warnOfStateFileError),
  };
}

function parseNotifierState(value: unknown): NotifierState | undefined {
  const { revision, channels } = (value ?? {}) as Partial<NotifierState>;
  return typeof revision === 'number' && typeof channels === 'object' ? (value as NotifierState) : undefined;
}
