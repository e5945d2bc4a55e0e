import { listSnapshotWarnings } from '@etcd-kloset/catalog';
import { type KeyView, viewSnapshot } from '@etcd-kloset/inspect';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { listSnapshotChunks, planThaw, type ThawPlan, type WantedChunks } from '@etcd-kloset/restore';
import {
  type Cluster,
  describeLoss,
  isContradicted,
  type KeyRing,
  type Store,
  withAccessRecord,
} from '@etcd-kloset/kloset';
import { isStorageError } from '@etcd-kloset/storage';
import { openNamedSnapshot } from '@etcd-kloset/restore-plan';
import { type ExitCode, type Invocation } from '../commands/command.ts';
import { PARTIAL_SUCCESS } from '../commands/exit-codes.ts';
import { type inspectOptions } from '../commands/inspect-options.ts';
import { UsageError } from '../usage-error.ts';
import { allowYoungGenerationGrowth } from '../gc-tuning.ts';
import { thawIfNeeded, type ThawRequest } from '../thaw/thaw-if-needed.ts';
import { resolveRestorePoint } from './resolve-restore-point.ts';
import { withStore } from './with-store.ts';

type LookInvocation = Invocation<typeof inspectOptions>;

/**
 * Runs a function that reads chunks. If they are in cold storage, it waits for their retrieval or ends the
 * command with instructions.
 */
export type ReadWithThaw = <T>(
  listNeededChunks: () => WantedChunks | Promise<WantedChunks>,
  readData: () => Promise<T>,
) => Promise<T>;

/** Ends a command early, after its result has been printed. */
class EarlyExit extends Error {
  readonly exitCode: ExitCode;
  constructor(exitCode: ExitCode) {
    super('answered');
    this.exitCode = exitCode;
  }
}

/**
 * Opens a snapshot for reading keys, for the duration of `work`.
 *
 * @param reference `latest`, an id or an id prefix
 */
export async function withSnapshotView(
  invocation: LookInvocation,
  reference: string,
  work: ViewHandler,
): Promise<ExitCode> {
  // Only `diff` accepts SNAPSHOT@REVISION, because it takes two snapshots.
  const [, referenceBeforeRevision, revisionText] = /^(.+)@(\d+)$/.exec(reference) ?? [];
  if (referenceBeforeRevision !== undefined)
    throw new UsageError(
      `${reference} is not a snapshot.`,
      `Give ${referenceBeforeRevision} and --revision ${revisionText!}.`,
    );
  return catchColdStorageExit(() =>
    withStore(invocation, 'decrypt', async (store, ring) => {
      const restorePoint = await resolveRestorePoint(
        { store, ring },
        reference,
        invocation.options,
        invocation,
      );
      const { options, report } = invocation;
      return withNamedSnapshotView(
        invocation,
        { store, ring, ...restorePoint },
        async (view, readWithThaw, snapshot) => {
          if (reference !== 'latest' && options.time === undefined)
            (await listSnapshotWarnings(snapshot)).forEach(report.warn);
          return work(view, readWithThaw, snapshot);
        },
      );
    }),
  );
}

type ViewHandler = (view: KeyView, readWithThaw: ReadWithThaw, snapshot: OpenedSnapshot) => Promise<ExitCode>;

interface SnapshotSelection {
  readonly store: Store;
  readonly ring: KeyRing;
  readonly reference: string;
  readonly revision: number | undefined;
}

type ThawInvocation = Parameters<typeof thawIfNeeded>[1];

/**
 * Must be called within {@link catchColdStorageExit}.
 *
 * @returns the exit code of `work`, or that of a partial success if the snapshot has lost rows
 */
export async function withNamedSnapshotView(
  invocation: ThawInvocation & { readonly options: Pick<LookInvocation['options'], 'cluster'> },
  { store, ring, reference, revision }: SnapshotSelection,
  work: ViewHandler,
): Promise<ExitCode> {
  allowYoungGenerationGrowth();
  const { options, report, signal } = invocation;
  const snapshot = await openNamedSnapshot(store, ring, reference, options.cluster, report.warn, 'look');
  const { id, cluster } = snapshot.summary;
  const readWithThaw = createThawingReader(invocation, snapshot.cluster, {
    document: { snapshot: id, cluster },
    subject: `reading snapshot ${id} of ${cluster}`,
  });
  const view = await readWithThaw(
    () => listSnapshotChunks(snapshot, { database: true, attachments: false }),
    () => viewSnapshot(snapshot, { revision, signal }),
  );
  if (isContradicted(snapshot.summary))
    report.warn(`snapshot ${id} may have the data of a corrupt member: ${snapshot.summary.proofReason}`);
  const { loss } = snapshot;
  const hasLostRows = loss !== undefined && loss.rows > 0;
  if (hasLostRows)
    report.warn(
      `snapshot ${id} has lost ${describeLoss(loss)}: keys may have an older value or be missing, and deleted keys may reappear`,
    );
  try {
    const access = { action: 'read', detail: invocation.words[0]!, snapshot: id, revision } as const;
    const exitCode = await withAccessRecord(snapshot.cluster, access, report, () =>
      work(view, readWithThaw, snapshot),
    );
    return hasLostRows ? PARTIAL_SUCCESS : exitCode;
  } finally {
    await view.close();
  }
}

/** Creates a {@link ReadWithThaw} for a cluster. Must be called within {@link catchColdStorageExit}. */
export function createThawingReader(
  invocation: ThawInvocation,
  cluster: Cluster,
  thawSubject: Pick<ThawRequest, 'document' | 'subject'>,
): ReadWithThaw {
  const { options, signal } = invocation;
  return async (listNeededChunks, readData) => {
    try {
      if (options.thawPlan !== true) return await readData();
    } catch (error) {
      if (!isStorageError(error) || error.code !== 'storage.frozen') throw error;
    }
    const planRetrieval = async (): Promise<ThawPlan> =>
      planThaw(cluster, await listNeededChunks(), { signal });
    const exitCode = await thawIfNeeded(
      { ...thawSubject, storage: cluster.store.storage, planRetrieval },
      invocation,
    );
    if (exitCode !== undefined) throw new EarlyExit(exitCode);
    return readData();
  };
}

/** Runs `work`. If it ends early because chunks are in cold storage, returns the exit code for that. */
export async function catchColdStorageExit(work: () => Promise<ExitCode>): Promise<ExitCode> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof EarlyExit) return error.exitCode;
    throw error;
  }
}
