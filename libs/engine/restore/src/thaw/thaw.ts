import { setTimeout as sleepFor } from 'node:timers/promises';
import { forEachConcurrently } from '@etcd-kloset/timing';
import { type ColdObjects, isStorageError, type Storage, type ThawParameters } from '@etcd-kloset/storage';
import { preferAbortReason, SnapshotOperationError, type Progress } from '@etcd-kloset/snapshot-io';
import {
  listChunksToRequestAgain,
  listChunksToRequest,
  listRetrievalsToSpeedUp,
  estimateThaw,
} from './estimate.ts';
import {
  countChunksAndBytes,
  type ColdChunk,
  fetchChunkRetrievalState,
  STATUS_REQUESTS,
  type ThawPlan,
} from './thaw-plan.ts';

/** The outcome of thaw requests, as numbers of chunks. */
export interface AskedThaw {
  readonly asked: number;
  /** Retrievals that were already in progress and that this tier does not speed up. */
  readonly underWay: number;
  /** Chunks that were already readable. */
  readonly readable: number;
}

interface ThawOptions {
  readonly signal?: AbortSignal | undefined;
  /**
   * Set if the plan was requested before. Only the chunks that `listChunksToRequestAgain` selects are then requested.
   */
  readonly again?: boolean | undefined;
  /** Called after each request. */
  readonly progress?: ((requestedCount: number, total: number) => void) | undefined;
}

/**
 * Requests the retrieval of all frozen chunks in a plan. It also extends copies that would expire too soon,
 * and speeds up retrievals in progress if the tier is faster. It is safe to call again.
 *
 * @throws SnapshotOperationError `thaw.absent` and `thaw.no-such-tier` before any request; StorageError, possibly
 * after some requests; the signal's reason
 */
export async function requestThawForPlan(
  storage: Storage,
  plan: ThawPlan,
  parameters: ThawParameters,
  options: ThawOptions = {},
): Promise<AskedThaw> {
  requireThawable(plan, parameters);
  const { cold: coldStorage } = storage;
  if (coldStorage === undefined) return { asked: 0, underWay: 0, readable: 0 };
  const chunksToRequest =
    options.again === true
      ? listChunksToRequestAgain(plan.cold)
      : [...listChunksToRequest(plan, parameters.tier), ...listRetrievalsToSpeedUp(plan, parameters.tier)];
  return requestThaw(coldStorage, chunksToRequest, parameters, options);
}

async function requestThaw(
  coldStorage: ColdObjects,
  chunks: readonly ColdChunk[],
  parameters: ThawParameters,
  { signal, progress }: ThawOptions,
): Promise<AskedThaw> {
  const chunkCountsByOutcome = { asked: 0, underWay: 0, readable: 0 };
  let requestedCount = 0;
  await forEachConcurrently(chunks, STATUS_REQUESTS, async ({ name, version }) => {
    signal?.throwIfAborted();
    const thawOutcome = await coldStorage.thaw(name, parameters, { signal, version });
    if (thawOutcome === 'asked') chunkCountsByOutcome.asked++;
    else if (thawOutcome === 'under-way') chunkCountsByOutcome.underWay++;
    else chunkCountsByOutcome.readable++;
    progress?.(++requestedCount, chunks.length);
  });
  return chunkCountsByOutcome;
}

/**
 * Checks that thawing can succeed, before any request is made.
 *
 * @throws SnapshotOperationError `thaw.absent`, `thaw.no-such-tier`
 */
export function requireThawable(plan: ThawPlan, parameters: ThawParameters): void {
  requireNoMissingChunks(plan);
  requireSupportedTier(plan, parameters);
}

/** Throws if any chunk is missing, to avoid paying for the retrieval of a snapshot that cannot be restored. */
function requireNoMissingChunks({ absent: missingChunkNames }: ThawPlan): void {
  if (missingChunkNames.length === 0) return;
  const ellipsis = missingChunkNames.length > 3 ? ', …' : '';
  throw new SnapshotOperationError(
    'thaw.absent',
    `No retrieval was requested: ${missingChunkNames.length} of the chunks are missing from the store or have the wrong size: ${missingChunkNames.slice(0, 3).join(', ')}${ellipsis}.`,
    {
      advice:
        'Choose another snapshot; `etcd-kloset check` shows which ones are complete. If the bucket has versioning but you may not list versions, ask a user who may to recover the deleted objects.',
    },
  );
}

function requireSupportedTier(plan: ThawPlan, parameters: ThawParameters): void {
  const { refusedBy: classesWithoutTier } = estimateThaw(plan, parameters, undefined);
  if (classesWithoutTier.length === 0) return;
  throw new SnapshotOperationError(
    'thaw.no-such-tier',
    `No retrieval was requested: chunks in ${classesWithoutTier.join(' and ')} cannot be thawed with ${parameters.tier}.`,
    { advice: 'Use the standard tier, which every storage class supports.' },
  );
}

interface WaitThawedOptions {
  readonly signal?: AbortSignal | undefined;
  readonly progress?: ((progress: Progress & { readonly stage: 'thaw' }) => void) | undefined;
  /** The first polling interval, in milliseconds. Each later one is 50% longer. Default: 2,000. */
  readonly firstPauseMs?: number;
  /** The longest polling interval, in milliseconds. Default: 600,000. */
  readonly longestPauseMs?: number;
}

/**
 * Waits until every chunk of a plan is readable and will stay so for a restore. It polls the pending chunks
 * at growing intervals. A chunk that is frozen again, because its copy expired or its request was lost, is
 * requested again.
 *
 * @throws StorageError; SnapshotOperationError `thaw.absent`; the signal's reason
 */
export async function waitUntilThawed(
  { cold: coldStorage }: Pick<Storage, 'cold'>,
  plan: ThawPlan,
  parameters: ThawParameters,
  options: WaitThawedOptions = {},
): Promise<void> {
  if (coldStorage === undefined) return;
  const { signal, progress, firstPauseMs = 2000, longestPauseMs = 600_000 } = options;
  const { objects: coldChunkCount, bytes: expectedBytes } = countChunksAndBytes(plan.cold);
  let readyChunks: ColdChunk[] = plan.cold.filter(({ state }) => state === 'thawed');
  let waitingChunks: ColdChunk[] = plan.cold.filter(({ state }) => state !== 'thawed');
  const reportProgress = (): void => {
    const thawedCountAndBytes = countChunksAndBytes(readyChunks);
    progress?.({
      stage: 'thaw',
      objects: thawedCountAndBytes.objects,
      of: coldChunkCount,
      bytes: thawedCountAndBytes.bytes,
      expected: expectedBytes,
    });
  };
  reportProgress();
  for (let pauseMs = firstPauseMs; ; pauseMs = Math.min(longestPauseMs, pauseMs * 1.5)) {
    if (await runIgnoringOutages(pollAndRequestThawAgain)) return;
    await pauseFor(pauseMs, signal);
  }

  /** @returns whether all chunks are readable and will stay so */
  async function pollAndRequestThawAgain(): Promise<boolean> {
    const stillWaitingChunksByName = new Map(waitingChunks.map((chunk) => [chunk.name, chunk]));
    await refreshChunkRetrievalStates(coldStorage!, waitingChunks, signal, (refreshedChunk) => {
      stillWaitingChunksByName.set(refreshedChunk.name, refreshedChunk);
      if (refreshedChunk.state !== 'thawed') return;
      stillWaitingChunksByName.delete(refreshedChunk.name);
      readyChunks.push(refreshedChunk);
      reportProgress();
    }).finally(() => (waitingChunks = [...stillWaitingChunksByName.values()]));
    const chunksToRequestAgain = listChunksToRequestAgain([...readyChunks, ...waitingChunks]);
    await requestThaw(coldStorage!, chunksToRequestAgain, parameters, { signal });
    if (waitingChunks.length > 0) return false;
    // The expiring copies have been extended. Accept whatever expiry the server now reports, since nothing
    // more can be done.
    readyChunks = readyChunks.filter((chunk) => !chunksToRequestAgain.includes(chunk));
    waitingChunks = chunksToRequestAgain;
    await refreshChunkRetrievalStates(coldStorage!, chunksToRequestAgain, signal, (refreshedChunk) => {
      if (refreshedChunk.state !== 'thawed') return;
      waitingChunks = waitingChunks.filter(({ name }) => name !== refreshedChunk.name);
      readyChunks.push({ ...refreshedChunk, until: undefined });
    });
    if (chunksToRequestAgain.length > 0) reportProgress();
    return waitingChunks.length === 0;
  }
}

/**
 * Ignores temporary storage errors. A short outage should not end a wait of hours, and the next poll tries
 * again.
 */
async function runIgnoringOutages(poll: () => Promise<boolean>): Promise<boolean> {
  try {
    return await poll();
  } catch (error) {
    if (isStorageError(error) && error.retryable) return false;
    throw error;
  }
}

/**
 * @param onChunk receives each chunk's current state; a chunk that has become hot is reported as thawed without
 * expiry
 */
async function refreshChunkRetrievalStates(
  coldStorage: ColdObjects,
  chunks: readonly ColdChunk[],
  signal: AbortSignal | undefined,
  onChunk: (chunk: ColdChunk) => void,
): Promise<void> {
  await forEachConcurrently(chunks, STATUS_REQUESTS, async (chunk) => {
    const refreshedChunk = await fetchChunkRetrievalState(coldStorage, chunk, signal);
    if (refreshedChunk === undefined) throw chunkDeletedError(chunk.name);
    onChunk(refreshedChunk === 'hot' ? { ...chunk, state: 'thawed', until: undefined } : refreshedChunk);
  });
}

/** Sleeps, and rejects with the signal's reason instead of the timer's own abort error. */
async function pauseFor(ms: number, signal: AbortSignal | undefined): Promise<void> {
  try {
    await sleepFor(ms, undefined, { signal });
  } catch (error) {
    throw preferAbortReason(error, signal);
  }
}

function chunkDeletedError(name: string): SnapshotOperationError {
  return new SnapshotOperationError('thaw.absent', `${name} was deleted while it was being thawed.`, {
    advice: 'Find out what deletes objects from the store, and choose another snapshot.',
  });
}
