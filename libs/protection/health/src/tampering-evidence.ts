import {
  areFindingsFlooded,
  type Cluster,
  describeTampering,
  findTampering,
  listJournal,
  listObjectsNewerThanRecord,
  journalPrefix,
  type Marker,
  snapshotRecordName,
} from '@etcd-kloset/kloset';
import { type ClusterEvidence } from './problems/evidence.ts';

/** What the reader has already found. Each of these can be a sign of tampering. */
interface Signs {
  readonly newest?: { readonly id: string } | undefined;
  readonly incomplete?: readonly { readonly missing: readonly string[] }[];
  readonly unreadable?: readonly { readonly id: string }[];
  readonly checkReport?: Marker | undefined;
  readonly lostNames?: readonly string[] | undefined;
}

/** @throws StorageError */
export async function readTamperingEvidence(
  cluster: Cluster,
  { newest, incomplete = [], unreadable = [], checkReport, lostNames = [] }: Signs,
  now: Date,
): Promise<ClusterEvidence['tampering']> {
  if (cluster.store.storage.versions === undefined) return undefined;
  const journal = await listJournal(cluster, { includeHidden: true });
  const doubtedNames = [
    ...lostNames,
    ...listTamperedNames(checkReport),
    ...incomplete.flatMap(({ missing }) => missing),
    ...unreadable.map(({ id }) => snapshotRecordName(cluster.id, id)),
    ...journal.flatMap(({ id, isHidden }) => (isHidden ? journalPrefix(cluster.id) + id : [])),
    ...(newest === undefined ? [] : await listObjectsNewerThanRecord(cluster, newest.id)),
  ];
  const tampered = await findTampering(cluster, journal, doubtedNames, now);
  if (tampered !== undefined)
    return {
      object: tampered.name,
      message: `${describeTampering(tampered)}. The storage still has its original`,
    };
  return areFindingsFlooded(journal, now)
    ? { message: 'a key has flooded the journal with reports of tampering, which may hide a real one' }
    : undefined;
}

/** A host can write any report, so its shape is not trusted. */
function listTamperedNames(checkReport: Marker | undefined): string[] {
  const found = [checkReport?.['found']].flat() as ({ object?: unknown; problem?: unknown } | undefined)[];
  return found.flatMap((each) =>
    each?.problem === 'deleted' || each?.problem === 'overwritten' ? String(each.object) : [],
  );
}
