import {
  arrivedAfterEpochEnd,
  type Cluster,
  clusterById,
  isObjectError,
  type DatedSnapshot,
  KlosetStoreError,
  chooseLatestSnapshot,
  readSummaryAndEpoch,
  readSummary,
  type SnapshotSummary,
  parseIdTime,
} from '@etcd-kloset/kloset';
import { type OpenedStore } from '@etcd-kloset/platform';
import { type SnapshotView } from '../contract/routes/snapshots.ts';

/** For each view, the fields that order snapshots and that the API does not return. */
const orderingFieldsByView = new WeakMap<SnapshotView, DatedSnapshot>();

export function getOrderingFields(view: SnapshotView): DatedSnapshot | undefined {
  return orderingFieldsByView.get(view);
}

const ROTATED_KEY_VERDICT = {
  proof: 'unproven',
  proofReason:
    'It was made with a key that had already been rotated, so it does not count. A client still uses the old key, or the key was stolen.',
  endedKeys: true,
} as const;

/** The size limit of one indexed view. A normal one has a few hundred bytes. */
const MAX_VIEW_CHARACTERS = 64 * 1024;

/** Reads a snapshot's record and returns its list view, or undefined if the record is unreadable. */
export async function readSnapshotView(
  { store, ring, config }: OpenedStore,
  folder: string,
  id: string,
): Promise<SnapshotView | undefined> {
  try {
    const { summary, epoch } = await readSummaryAndEpoch(clusterById(store, ring, folder), id);
    const usedRotatedKey = arrivedAfterEpochEnd(ring, epoch, parseIdTime(id));
    const fullView = usedRotatedKey
      ? { ...toSnapshotView(summary, config.name), ...ROTATED_KEY_VERDICT }
      : toSnapshotView(summary, config.name);
    const {
      source,
      revision,
      parent,
      copiedFrom,
      etcd: etcdInfo,
      opaqueReason,
      lastUnambiguousId,
      durationMs,
    } = summary;
    const orderingFields = {
      source,
      revision,
      parent,
      copiedFrom,
      etcd: etcdInfo,
      opaqueReason,
      lastUnambiguousId,
      durationMs,
    };

    if (fitsSizeLimit([fullView, orderingFields])) {
      orderingFieldsByView.set(fullView, orderingFields);
      return fullView;
    }
    const truncatedView = { ...fullView, proofReason: undefined, labels: {}, warnings: [TOO_LONG] };
    return fitsSizeLimit(truncatedView) ? truncatedView : undefined;
  } catch (error) {
    if (error instanceof KlosetStoreError) return undefined;
    throw error;
  }
}

/**
 * The warning that replaces oversized labels and warnings in a list. Without a size limit, the holder of one cluster's
 * key could exhaust the API's memory with huge records.
 */
const TOO_LONG = 'The labels and warnings are too long for a list. Get the snapshot by its id to see them.';

function fitsSizeLimit(value: unknown): boolean {
  return JSON.stringify(value).length <= MAX_VIEW_CHARACTERS;
}

function toSnapshotView(summary: SnapshotSummary, store: string): SnapshotView {
  const { id, cluster, time, revision, proof, proofReason, rows, bytes, labels, warnings, encoding } =
    summary;
  const alarms = [...new Set(summary.etcd.alarms.map(({ alarm }) => alarm))];
  return {
    id,
    cluster,
    store,
    time,
    revision,
    proof,
    proofReason,
    rows,
    bytes,
    labels,
    warnings,
    encoding,
    ...(alarms.length > 0 && { alarms }),
    ...(summary.lastUnambiguousId !== undefined && { insteadOf: summary.lastUnambiguousId }),
  };
}

/**
 * Resolves `latest` as the CLI does, but skips unreadable records. It reads from the store only after a clock
 * error.
 */
export async function resolveLatestView(
  openedStore: OpenedStore,
  folder: string,
  {
    ids,
    newest: recentSnapshotsById,
  }: { readonly ids: readonly string[]; readonly newest: ReadonlyMap<string, SnapshotView> },
): Promise<SnapshotView | undefined> {
  const [oldestIndexedId] = recentSnapshotsById.keys();
  if (oldestIndexedId === undefined) return undefined;
  const { store, ring } = openedStore;
  const readOrderingFields = async (id: string): Promise<DatedSnapshot | undefined> => {
    const view = recentSnapshotsById.get(id);
    const orderingFields = view && getOrderingFields(view);
    if (orderingFields !== undefined) return orderingFields;
    try {
      return await readSummary(clusterById(store, ring, folder), id);
    } catch (error) {
      if (!isObjectError(error)) throw error;
      return undefined;
    }
  };
  const latestSnapshot = await chooseLatestSnapshot({
    ids: ids.filter(
      (id) =>
        id < oldestIndexedId ||
        (recentSnapshotsById.has(id) && recentSnapshotsById.get(id)?.endedKeys !== true),
    ),
    readSnapshot: readOrderingFields,
    readStoreClock: () => store.storage.now().catch(() => new Date()),
  });
  return (
    latestSnapshot &&
    (recentSnapshotsById.get(latestSnapshot.id) ??
      (await readSnapshotView(openedStore, folder, latestSnapshot.id)))
  );
}

/** Reads a snapshot's summary, and marks it as unverified if it was made with a key that had been rotated. */
export async function readSummaryFlaggingRotatedKey(cluster: Cluster, id: string): Promise<SnapshotSummary> {
  const { summary, epoch } = await readSummaryAndEpoch(cluster, id);
  return arrivedAfterEpochEnd(cluster.ring, epoch, parseIdTime(id))
    ? { ...summary, ...ROTATED_KEY_VERDICT }
    : summary;
}
