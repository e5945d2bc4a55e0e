import { setTimeout as sleep } from 'node:timers/promises';
import { formatBytes, formatCount } from '@etcd-kloset/errors';
import { type RevisionRow, type RevisionRows, RevisionRowsBuilder } from '@etcd-kloset/mvcc';
import { cancelledError, type RevisionLimit } from './connection-settings.ts';
import { EtcdError } from './etcd-error.ts';
import { type MemberProbes, waitUntilMemberFreezes } from './frozen-member.ts';
import { GRPC, type GrpcStatus } from './grpc/call.ts';
import { readMessages, releaseMessage } from './grpc/read-messages.ts';
import { type Member } from './member-types.ts';
import { BATCH_REVISIONS, isTooCostlyToWatch, tooFarBehindError } from './watch-limit.ts';
import { decodeWatchResponse, type WatchedEvent, type WatchResponse } from './wire/watch-messages.ts';

export interface WatchOptions {
  /** The first revision to deliver. */
  readonly from: bigint;
  /** The rows of revision `from - 1` in order, if known. If etcd reports different changes there, the cluster was restored. */
  readonly before?: Iterable<Pick<RevisionRow, 'value'>> | undefined;
  /**
   * Allows `from` to be the compaction revision itself, at which some etcd releases omit deletions. Default: the revision before
   * `from` must still exist, so that no event can be missing.
   */
  readonly mayStartAtCompaction?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
  /** The watch moves to another member if this one is behind the cluster for this long. Default: 10000. */
  readonly lagTimeoutMs?: number | undefined;
  /**
   * Called about every ten seconds with the cluster's linearizable revision. Everything written before `time`
   * has at most this revision.
   */
  readonly onClusterRevision?: ((revision: bigint, time: Date) => void) | undefined;
  /** Called instead if that revision cannot be read. An open watch outlives its permissions, but new requests fail. */
  readonly onUnreadableRevision?: (() => void) | undefined;
  /**
   * Called before the watch resumes after an interruption, once a member can be reached. If it throws, the error is
   * handled like a failure of the watch.
   */
  readonly beforeResume?: (() => Promise<void>) | undefined;
  /** Called when the watch moves to another member, with the error that ended it at the previous one. */
  readonly onMemberChange?: ((member: Member, cause: EtcdError) => void) | undefined;
}

export interface MemberWatchOptions extends WatchOptions {
  /** Asks for fragmented responses, which are expensive for etcd. The watch then ends as soon as it has caught up. */
  readonly fragments?: boolean | undefined;
  readonly revisionLimit?: RevisionLimit | undefined;
  /** The size of the member's database, which decides how far the watch may fall behind. */
  readonly databaseBytes?: number | undefined;
}

/** All changes of one revision. */
export interface WatchedRevision {
  readonly revision: bigint;
  /**
   * A revision without rows is a progress notification from a member that is at this revision. It does not mean that
   * all revisions up to this one were delivered.
   */
  readonly rows: RevisionRows;
}

/** A running Watch call, with a function that converts its status into an error. */
export interface WatchCall {
  /** The member's address, for use in messages. */
  readonly endpoint: string;
  readonly answer: AsyncIterable<Buffer>;
  readonly status: Promise<GrpcStatus>;
  readonly cancel: () => void;
  readonly statusToError: (status: GrpcStatus) => EtcdError;
  /** The cluster's revision just before the watch started. */
  readonly revision: bigint;
  readonly probes: MemberProbes;
}

export const LAG_TIMEOUT_MS = 10_000;
/**
 * The delay before a cluster revision is reported. It gives the watch time to detect a recreated cluster, whose
 * revisions belong to another timeline.
 */
const SETTLE_MS = 1000;
/** The longest watch response that is accepted. About a million deletions fit into it. */
const MAX_MESSAGE_BYTES = 64 * 1024 * 1024;

/**
 * Yields every revision from `options.from` as one member delivers it, until the watch fails.
 *
 * @param startWatch starts a watch at a revision
 * @param readClusterRevision returns the cluster's linearizable revision
 * @throws EtcdError `etcd.too-much` if a response is too long and has to be requested in fragments; `etcd.revision-too-large`;
 * `etcd.too-far-behind`
 */
export async function* watchMember(
  startWatch: (from: bigint) => Promise<WatchCall>,
  readClusterRevision: () => Promise<bigint>,
  options: MemberWatchOptions,
): AsyncGenerator<WatchedRevision, void, undefined> {
  const {
    from: startRevision,
    before: precedingRows,
    signal,
    lagTimeoutMs = LAG_TIMEOUT_MS,
    onClusterRevision,
    onUnreadableRevision,
    databaseBytes = 0,
  } = options;
  // Some etcd releases omit deletions at the compaction revision itself. Start one revision earlier, so that the watch
  // fails if `from` is the compaction revision.
  const call = await startWatch(
    startRevision > 1n && options.mayStartAtCompaction !== true ? startRevision - 1n : startRevision,
  );
  const { endpoint, answer: responseStream, cancel, probes: livenessProbes } = call;
  const watchProgress = new WatchProgress(startRevision, precedingRows, options.revisionLimit, databaseBytes);
  const watchEndController = new AbortController();
  let lagOrFreezeError: EtcdError | undefined;
  signal?.addEventListener('abort', cancel, { once: true });
  try {
    if (signal?.aborted === true) throw cancelledError(signal);
    if (call.revision < startRevision - 1n) {
      throw clusterRestoredError(
        `is at revision ${call.revision}, but the watch was to resume at revision ${startRevision}`,
      );
    }
    const cancelLaggingWatch = (error: EtcdError): void => {
      lagOrFreezeError ??= error;
      cancel();
    };
    const lagOptions = {
      endpoint,
      readClusterRevision,
      onClusterRevision,
      onUnreadableRevision,
      timeoutMs: lagTimeoutMs,
    };
    waitUntilWatchLags(watchProgress, lagOptions, watchEndController.signal).then(
      cancelLaggingWatch,
      () => undefined,
    );
    const abandonFrozenMember = (error: EtcdError): void => {
      lagOrFreezeError = error;
      livenessProbes.abandonWatchedMember(error);
      cancel();
    };
    waitUntilMemberFreezes(
      endpoint,
      livenessProbes,
      () => watchProgress.heardAt,
      watchEndController.signal,
    ).then(abandonFrozenMember, () => undefined);
    for await (const message of readMessages(
      watchProgress.trackArrivals(responseStream),
      MAX_MESSAGE_BYTES,
    )) {
      const response = decodeWatchResponse(message);
      if (response.compactRevision > 0n)
        throw compactedError(endpoint, startRevision, response.compactRevision);
      if (response.isCanceled) {
        throw call.statusToError({ code: GRPC.UNKNOWN, details: response.cancelReason });
      }
      for (const completeRevision of watchProgress.assembleRevisionsFromResponse(response, message)) {
        watchProgress.isWaitingForMember = false;
        yield completeRevision;
        watchProgress.isWaitingForMember = true;
        if (
          options.fragments === true &&
          completeRevision.rows.length > 0 &&
          completeRevision.revision > call.revision
        )
          return;
      }
    }
    throw lagOrFreezeError ?? call.statusToError(await call.status);
  } finally {
    watchEndController.abort();
    signal?.removeEventListener('abort', cancel);
    cancel();
  }
}

/** Reads the first response of a watch, and cancels the watch. @throws EtcdError if etcd refuses the watch */
export async function waitUntilWatchIsCreated(call: WatchCall): Promise<void> {
  try {
    for await (const message of readMessages(call.answer, MAX_MESSAGE_BYTES)) {
      const { isCanceled, isCreated, cancelReason } = decodeWatchResponse(message);
      if (isCanceled) throw call.statusToError({ code: GRPC.UNKNOWN, details: cancelReason });
      if (isCreated) return;
    }
    throw call.statusToError(await call.status);
  } finally {
    call.cancel();
  }
}

/** Tracks the progress of a watch and assembles events into complete revisions. */
class WatchProgress {
  /** The last revision for which an event has arrived. */
  last: bigint;
  /** True while the watch is waiting for the member, and false while it is waiting for its consumer. */
  isWaitingForMember = true;
  #receivedAt = performance.now();
  readonly #from: bigint;
  /** The changes of revision `from - 1` that have not been matched yet, or undefined if they are unknown. */
  readonly #precedingRevisionChanges: Iterator<Pick<RevisionRow, 'value'>> | undefined;
  /**
   * The member's revision in its latest response with events, or undefined if none has arrived since the last
   * check.
   */
  #memberRevision: bigint | undefined;
  /** The rows of the last revision, while further fragments may follow. */
  #rows = new RevisionRowsBuilder();
  readonly #limit: RevisionLimit | undefined;
  readonly #databaseBytes: number;
  #earlierFragmentBytes = 0;

  constructor(
    from: bigint,
    before: WatchOptions['before'],
    limit: RevisionLimit | undefined,
    databaseBytes: number,
  ) {
    this.#databaseBytes = databaseBytes;
    this.#limit = limit;
    this.#from = from;
    this.#precedingRevisionChanges = before?.[Symbol.iterator]();
    this.last = from - 1n;
  }

  /** The `performance.now()` since which the watch has been waiting for the member's next bytes. */
  get heardAt(): number {
    return this.isWaitingForMember ? this.#receivedAt : performance.now();
  }

  /** Records the arrival time of each chunk of the stream, because one large response can take long to arrive. */
  async *trackArrivals(answer: AsyncIterable<Buffer>): AsyncGenerator<Buffer, void, undefined> {
    for await (const part of answer) {
      this.#receivedAt = performance.now();
      yield part;
    }
  }

  /** Adds a response and yields the revisions that it completes. It may free the message that the response was decoded from. */
  *assembleRevisionsFromResponse(
    { header, isCreated, isFragment, hasEvents, events }: WatchResponse,
    message: Buffer,
  ): Generator<WatchedRevision> {
    if (!hasEvents) {
      if (!isCreated) yield { revision: header.revision, rows: new RevisionRowsBuilder().build(0) };
      return;
    }
    this.#memberRevision = header.revision;
    // Test the rest of the backlog before the events are consumed, because etcd continues to load it meanwhile.
    const batchBytes = this.#earlierFragmentBytes + message.length;
    this.#earlierFragmentBytes = isFragment ? batchBytes : 0;
    const backlogError = this.checkBacklog(header.revision, batchBytes);
    if (backlogError !== undefined) throw backlogError;
    for (const event of events) {
      if (event.revision === this.#from - 1n) this.#requireEventSeenBefore(event);
      if (event.revision < this.#from) continue;
      if (event.revision !== this.last && this.#rows.length > 0) yield this.#takeRevision();
      this.last = event.revision;
      this.#rows.add(event.keyValue, event.isDelete);
      if (
        this.#limit !== undefined &&
        (this.#rows.length > this.#limit.keys || this.#rows.byteLength > this.#limit.bytes)
      )
        throw revisionTooLargeError(event.revision, this.#limit);
    }
    if (isFragment) return;
    const lastRevision = this.#takeRevision();
    releaseMessage(message);
    if (lastRevision.rows.length > 0) yield lastRevision;
  }

  /**
   * Returns an error if the watch should not catch up with a revision.
   * @param batchBytes the size of a batch that has just arrived, from which the size of the other revisions is estimated
   */
  checkBacklog(revision: bigint, batchBytes = 0): EtcdError | undefined {
    const behindCount = Number(revision - this.last);
    const revisions = behindCount - (batchBytes > 0 ? BATCH_REVISIONS : 0);
    const bytes = (revisions * batchBytes) / BATCH_REVISIONS;
    return isTooCostlyToWatch({ revisions, bytes }, this.#databaseBytes)
      ? tooFarBehindError(behindCount)
      : undefined;
  }

  #takeRevision(): WatchedRevision {
    const rows = this.#rows.build(Number(this.last));
    this.#rows = new RevisionRowsBuilder();
    return { revision: this.last, rows };
  }

  /**
   * Checks that the event is among the known changes, in order. Known changes may be skipped, because etcd
   * can omit deletions.
   */
  #requireEventSeenBefore({ revision, keyValue }: WatchedEvent): void {
    const changes = this.#precedingRevisionChanges;
    if (changes === undefined) return;
    for (let change = changes.next(); change.done !== true; change = changes.next()) {
      const { value } = change.value;
      if (Buffer.compare(value, keyValue.subarray(0, value.length)) === 0) return;
    }
    throw clusterRestoredError(`now has different changes in revision ${revision}`);
  }

  /**
   * Returns the member's own revision if it sent events since the last call, and otherwise the last revision
   * received.
   */
  takeReachedRevision(): bigint {
    const reachedRevision = this.#memberRevision ?? this.last;
    this.#memberRevision = undefined;
    return reachedRevision;
  }
}

interface LagCheck extends Pick<WatchOptions, 'onClusterRevision' | 'onUnreadableRevision'> {
  readonly endpoint: string;
  readonly readClusterRevision: () => Promise<bigint>;
  readonly timeoutMs: number;
}

/**
 * Resolves to the error with which a lagging watch ends. Each check reads the cluster's revision and gives the member
 * `timeoutMs` to reach it. A consumer may take longer, but not so long that etcd could not afford to catch up.
 */
async function waitUntilWatchLags(
  watchProgress: WatchProgress,
  { endpoint, readClusterRevision, onClusterRevision, onUnreadableRevision, timeoutMs }: LagCheck,
  signal: AbortSignal,
): Promise<EtcdError> {
  const reportDelayMs = Math.min(SETTLE_MS, timeoutMs);
  for (;;) {
    const { last: lastReceivedRevision } = watchProgress;
    const revisionRequestedAt = new Date();
    // Ignore failures: without a quorum, the member cancels the watch itself.
    const clusterRevision = await readClusterRevision().catch(() => 0n);
    await sleep(reportDelayMs, undefined, { signal });
    if (clusterRevision === 0n) onUnreadableRevision?.();
    else if (clusterRevision >= lastReceivedRevision)
      onClusterRevision?.(clusterRevision, revisionRequestedAt);
    await sleep(timeoutMs - reportDelayMs, undefined, { signal });
    if (watchProgress.takeReachedRevision() < clusterRevision && watchProgress.isWaitingForMember)
      return laggingError(endpoint, watchProgress.last, timeoutMs);
    const backlogError = watchProgress.checkBacklog(clusterRevision);
    if (backlogError !== undefined) return backlogError;
  }
}

function laggingError(endpoint: string, last: bigint, timeoutMs: number): EtcdError {
  return new EtcdError(
    'etcd.stalled',
    `${endpoint} has delivered no revision after ${last} for ${timeoutMs / 1000} s, although the cluster has newer ones.`,
    { advice: 'Check whether this member hangs or is overloaded.', retryable: true, context: { endpoint } },
  );
}

function compactedError(endpoint: string, from: bigint, compactRevision: bigint): EtcdError {
  return new EtcdError(
    'etcd.compacted',
    `${endpoint} no longer has all changes from revision ${from} on: it is compacted up to ${compactRevision}.`,
    {
      advice: 'Take a snapshot, and restart continuous backup from there.',
      context: { endpoint, compactRevision: Number(compactRevision) },
    },
  );
}

function revisionTooLargeError(revision: bigint, { keys, bytes }: RevisionLimit): EtcdError {
  return new EtcdError(
    'etcd.revision-too-large',
    `Revision ${revision} changes more than ${formatCount(keys)} keys or ${formatBytes(bytes)} at once, which is too much for a process that serves many clusters.`,
    { advice: 'Take a full snapshot.', context: { revision: Number(revision) } },
  );
}

function clusterRestoredError(detail: string): EtcdError {
  return new EtcdError(
    'etcd.restored',
    `The cluster ${detail}: it has been restored, or has lost its data.`,
    {
      advice: 'Take a snapshot, and restart continuous backup from there.',
    },
  );
}
