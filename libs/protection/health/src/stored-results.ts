/* The part of a reading that says what has recently been done with a cluster's backups. The API derives events from it. */
import { isDrillReport } from '@etcd-kloset/drill';
import {
  BRIEF_ACCESS_ENTRY,
  type Cluster,
  getTaskResultType,
  type JournalObject,
  listClusterObjects,
  parseIdTime,
  readJournalEntries,
  readValidMarkers,
} from '@etcd-kloset/kloset';

export type StoredResult = { readonly id: string; readonly time: Date } & (
  | {
      readonly type: 'restore';
      readonly snapshot: string | undefined;
      readonly revision: number | undefined;
      readonly requestedBy: string;
      readonly detail: string;
    }
  | { readonly type: 'retention'; readonly count: number; readonly snapshots: readonly string[] }
  | { readonly type: 'damage'; readonly problems: number; readonly snapshots: number }
  | {
      readonly type: 'drill';
      readonly snapshot: string;
      readonly recoveryMs: number;
      readonly afterDataLoss: true | undefined;
      readonly error: { readonly code: string; readonly message: string } | undefined;
    }
);

/** These limit what a flood of forged entries can cost. */
const MAX_RESULTS = 100;
const MAX_TEXT_LENGTH = 500;
const MAX_SNAPSHOTS = 1000;

/** @throws StorageError */
export async function readStoredResults(
  cluster: Cluster,
  journal: readonly JournalObject[],
  since: Date,
): Promise<StoredResult[]> {
  const recent = journal.filter(({ time }) => time >= since);
  const { entries } = await readJournalEntries(
    cluster,
    getTaskResultType('retention'),
    recent.filter(({ type }) => type === 'retention').slice(-MAX_RESULTS),
  );
  const results = entries.flatMap(({ id, time, signer, body: { forgotten } }): StoredResult[] =>
    forgotten === undefined || signer === 'writer'
      ? []
      : [
          {
            type: 'retention',
            id,
            time,
            count: forgotten.length,
            snapshots: forgotten.slice(0, MAX_SNAPSHOTS),
          },
        ],
  );
  const reportIds = (await listClusterObjects(cluster)).markers.report
    .filter((id) => parseIdTime(id) >= since)
    .sort();
  for (const [id, report] of await readValidMarkers(cluster, 'report', reportIds.slice(-MAX_RESULTS))) {
    const time = parseIdTime(id);
    if (report['type'] === 'check' && report['sound'] === false)
      results.push({
        type: 'damage',
        id,
        time,
        problems: Number(report['problems']) || 0,
        snapshots: Number(report['affectedSnapshots']) || 0,
      });
    // The test of a snapshot file starts no etcd.
    if (!isDrillReport(report) || report.method === 'file') continue;
    const { snapshot, passed, recoveryMs = 0, afterDataLoss, code = 'drill.failed', message = '' } = report;
    results.push({
      type: 'drill',
      id,
      time,
      snapshot,
      recoveryMs,
      afterDataLoss,
      error: passed ? undefined : { code, message: message.slice(0, 4 * MAX_TEXT_LENGTH) },
    });
  }
  return addRestores(
    cluster,
    results.sort((a, b) => +a.time - +b.time),
    recent,
  );
}

/** A restore does not change the cluster's state, so it is added to a reading that continues. @throws StorageError */
export async function addRestores(
  cluster: Cluster,
  results: readonly StoredResult[],
  added: readonly JournalObject[],
): Promise<StoredResult[]> {
  const objects = added.filter(
    ({ id, type }) => type === BRIEF_ACCESS_ENTRY.name && !results.some((each) => each.id === id),
  );
  const { entries } = await readJournalEntries(cluster, BRIEF_ACCESS_ENTRY, objects.slice(-MAX_RESULTS));
  const restores = entries
    .filter(({ body }) => body.action === 'restore' || body.action === 'recover')
    .map(({ id, time, actor, body }): StoredResult => ({
      type: 'restore',
      id,
      time,
      snapshot: body.snapshot?.slice(0, MAX_TEXT_LENGTH),
      revision: body.revision,
      requestedBy: actor.slice(0, MAX_TEXT_LENGTH),
      detail: `${body.action}: ${body.detail}`.slice(0, MAX_TEXT_LENGTH),
    }));
  return [...results, ...restores].slice(-3 * MAX_RESULTS);
}
