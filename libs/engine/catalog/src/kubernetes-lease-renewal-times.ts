import { type KeyEntry, type KeyVersion, viewSnapshot } from '@etcd-kloset/inspect';
import { type Cluster, type SnapshotSummary } from '@etcd-kloset/kloset';
import { decodeObject, type Json } from '@etcd-kloset/kubernetes';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { openSnapshot, getRevisionRange } from '@etcd-kloset/restore';
import { type RevisionAtTime } from './revision-at-time.ts';

/** Only the most active Lease objects are read. The scheduler and the controller manager renew theirs every two seconds. */
const MAX_LEASES = 8;

interface Renewal {
  readonly revision: number;
  readonly at: Date;
}

/**
 * Finds the last Lease renewal up to a time in a snapshot.
 *
 * @returns the time of the oldest renewal if all are later, and undefined if the snapshot has none
 * @throws what {@link viewSnapshot} throws
 */
export async function findRevisionByLeaseRenewals(
  { store, ring }: Cluster,
  { id, cluster, revision: snapshotRevision }: SnapshotSummary,
  time: Date,
  signal: AbortSignal | undefined,
): Promise<RevisionAtTime | Date | undefined> {
  const renewals = await readLeaseRenewals(await openSnapshot(store, ring, id, cluster), signal);
  const firstLaterIndex = renewals.findIndex(({ at }) => at > time);
  if (renewals.length === 0 || firstLaterIndex === 0) return renewals[0]?.at;
  const { revision, at: renewedAt } = renewals.at(firstLaterIndex === -1 ? -1 : firstLaterIndex - 1)!;
  const nextRenewal = renewals[firstLaterIndex];
  const lastPossibleRevision = nextRenewal === undefined ? snapshotRevision : nextRenewal.revision - 1;
  return {
    revision,
    written: renewedAt,
    next: nextRenewal?.at,
    uncertainUpTo: lastPossibleRevision > revision ? lastPossibleRevision : undefined,
  };
}

/**
 * Reads the renewals of Kubernetes Lease objects in a snapshot, by revision. Each renewal contains a timestamp, which
 * gives the time of its revision where there is no change log. The timestamps come from different hosts, and may be
 * slightly out of order.
 *
 * @throws what {@link viewSnapshot} throws
 */
async function readLeaseRenewals(
  snapshot: OpenedSnapshot,
  signal: AbortSignal | undefined,
): Promise<readonly Renewal[]> {
  const view = await viewSnapshot(snapshot, { signal });
  const { from: oldestRevision } = getRevisionRange(snapshot.summary);
  const leases: KeyEntry[] = [];
  for (const prefix of view.kubernetesPrefixes) {
    const range = { prefix: Buffer.from(`${prefix}leases/`, 'latin1'), signal };
    for await (const entryBatch of view.entries(range)) leases.push(...entryBatch);
  }
  const busiestLeases = leases.sort((a, b) => b.version - a.version).slice(0, MAX_LEASES);
  const versions: KeyVersion[] = [];
  for (const { key } of busiestLeases) versions.push(...(await view.listKeyVersions(key)));
  const restorableLeaseVersions = versions.filter(
    ({ isDeleted, modRevision }) => !isDeleted && modRevision >= oldestRevision,
  );
  const renewals: Renewal[] = [];
  await view.readValues(
    restorableLeaseVersions,
    (versionIndex, value) => {
      const renewedAtMs = Date.parse(readRenewTime(value) ?? '');
      if (!Number.isNaN(renewedAtMs))
        renewals.push({
          revision: restorableLeaseVersions[versionIndex]!.modRevision,
          at: new Date(renewedAtMs),
        });
    },
    signal,
  );
  return renewals.sort((a, b) => a.revision - b.revision);
}

function readRenewTime(value: Uint8Array): string | undefined {
  const spec = decodeObject(value)?.object['spec'] as Readonly<Record<string, Json>> | undefined;
  return typeof spec?.['renewTime'] === 'string' ? spec['renewTime'] : undefined;
}
