import { readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { unlessAborted } from '@etcd-kloset/timing';
import {
  rankSnapshotSources,
  type EtcdClient,
  EtcdError,
  type Member,
  type RankedMember,
  UNREACHABLE_CODES,
} from '@etcd-kloset/etcd';
import {
  type Observer,
  SnapshotOperationError,
  type WorkerThreads,
  throttleProgress,
  timeStage,
} from '@etcd-kloset/snapshot-io';
import { waitForMemberToCatchUp } from './require-member-caught-up.ts';
import { type Intake, type IntakeOptions, StreamIntake } from './stream-intake.ts';
import { findV2Data, formatV2DataWarning, type FoundV2Data } from './source-warnings.ts';

/**
 * A member's snapshot stream that has been received and verified, with the state of the cluster at the time.
 */
export interface TakenStream {
  readonly intake: Intake;
  /** The threads that scanned the stream, which can now create chunks. The caller closes them. */
  readonly threads: WorkerThreads;
  readonly source: RankedMember;
  readonly ranked: readonly RankedMember[];
  /** The cluster's revision according to a quorum before the stream began, or undefined without a quorum. */
  readonly quorumRevision: bigint | undefined;
  /** When the stream was requested. The snapshot is at least this recent. */
  readonly time: Date;
  readonly v2Data: FoundV2Data | undefined;
}

interface TakeStreamOptions extends Omit<IntakeOptions, 'threads' | 'expected' | 'onRevision'>, Observer {
  readonly client: EtcdClient;
  readonly makeThreads: () => WorkerThreads;
  /** The members that are tried before the others. */
  readonly preferredMemberIds?: readonly string[] | undefined;
  readonly stallTimeoutMs?: number | undefined;
  readonly beforeReading?: ((databaseBytes: number) => Promise<void>) | undefined;
  readonly signal?: AbortSignal | undefined;
  readonly now: () => Date;
  /** Called with the source member and the revision of its file as soon as that is known. */
  readonly onRevision: (
    source: Member,
    revision: number,
    ranked: readonly RankedMember[],
    /** When the stream was requested, as a Unix time in milliseconds. */
    startedAt: number,
  ) => void;
}

/**
 * Reads the snapshot stream of the most suitable member into the spool file, skipping members that are
 * behind. If a member fails, even in mid-stream, the next one is read from the beginning.
 *
 * @throws SnapshotOperationError `backup.no-member`; the error of the only candidate; EtcdError
 */
export async function spoolSnapshotStream(options: TakeStreamOptions): Promise<TakenStream> {
  const { client, warn, note, preferredMemberIds = [] } = options;
  const [minimumRevision, rankedMembers] = await Promise.all([
    readQuorumRevision(client, warn),
    rankSnapshotSources(client),
  ]);
  warnAboutSkippedMembers(options, rankedMembers);
  const isPreferred = ({ member }: RankedMember): number => Number(preferredMemberIds.includes(member.id));
  // Without a quorum, no member can catch up, so the one with the newest data is read.
  const getLead = ({ status }: RankedMember): number =>
    minimumRevision === undefined ? Number(status?.revision ?? 0) : 0;
  const candidateMembers = rankedMembers
    .filter(({ exclusionReason }) => exclusionReason === undefined)
    .sort((a, b) => isPreferred(b) - isPreferred(a) || getLead(b) - getLead(a));
  await options.beforeReading?.(candidateMembers[0]?.status?.dbSize ?? 0);
  const failures: unknown[] = [];
  for (const source of candidateMembers) {
    try {
      await waitForMemberToCatchUp(client, source, minimumRevision, options);
      note?.(`reading member ${getMemberLabel(source.member)} at ${source.status!.endpoint}`);
      const streamRequestedAt = options.now();
      // The check for v2 data runs in parallel with the snapshot stream, and finishes long before the stream does.
      const v2DataPromise = findV2Data(client, source);
      const { intake: spooledStream, threads } = await spoolFromMember(
        options,
        source,
        rankedMembers,
        minimumRevision,
      );
      const v2Data = await v2DataPromise;
      warnAboutSourceMember(options, source, v2Data);
      return {
        v2Data,
        intake: spooledStream,
        threads,
        source,
        ranked: rankedMembers,
        quorumRevision: minimumRevision,
        time: streamRequestedAt,
      };
    } catch (error) {
      if (!isMemberFailure(error)) throw error;
      failures.push(error);
      warn?.(`member ${getMemberLabel(source.member)} could not be read: ${(error as Error).message}`);
    }
  }
  if (failures.length === 1 && candidateMembers.length === 1) throw failures[0];
  throw new SnapshotOperationError('backup.no-member', 'no member of the cluster could be read', {
    advice: 'See the preceding warnings for the error of each member.',
    retryable: true,
    cause: failures[0],
  });
}

export function warnAboutSkippedMembers({ warn }: Observer, ranked: readonly RankedMember[]): void {
  for (const { member, exclusionReason } of ranked)
    if (exclusionReason !== undefined)
      warn?.(`member ${getMemberLabel(member)} is skipped: ${exclusionReason}`);
}

export function warnAboutSourceMember(
  { warn }: Observer,
  { member, warnings }: RankedMember,
  v2Data: FoundV2Data | undefined,
): void {
  if (v2Data !== undefined) warn?.(formatV2DataWarning(v2Data));
  for (const warning of warnings) warn?.(`member ${getMemberLabel(member)}: ${warning}`);
}

export function getMemberLabel({ name, id }: Member): string {
  return name === '' ? id : name;
}

/** Reads the current revision. Without a quorum the backup continues, but its recency cannot be checked. */
async function readQuorumRevision(client: EtcdClient, warn: Observer['warn']): Promise<bigint | undefined> {
  try {
    return await client.linearizableRevision();
  } catch (error) {
    const unavailabilityCodes: readonly string[] = ['etcd.no-leader', 'etcd.timeout', ...UNREACHABLE_CODES];
    if (!(error instanceof EtcdError) || !unavailabilityCodes.includes(error.code)) throw error;
    warn?.(`the cluster has no quorum: the snapshot may be older than the newest write (${error.message})`);
    return undefined;
  }
}

async function spoolFromMember(
  options: TakeStreamOptions,
  { member, status }: RankedMember,
  ranked: readonly RankedMember[],
  quorumRevision: bigint | undefined,
): Promise<Pick<TakenStream, 'intake' | 'threads'>> {
  const { client, signal, stallTimeoutMs } = options;
  const reportProgress = throttleProgress(options);
  const threads = options.makeThreads();
  let spoolerToAbortOnError: StreamIntake | undefined;
  const startedAt = Date.now();
  try {
    const streamSpooler = StreamIntake.open({
      threads,
      idKey: options.idKey,
      folder: options.folder,
      maxBytes: options.maxBytes,
      expected: status?.dbSize,
      usesHashThread: isHashThreadFaster(),
      onRevision: (revision) => {
        options.onRevision(member, revision, ranked, startedAt);
      },
    });
    spoolerToAbortOnError = streamSpooler;
    let receivedByteCount = 0;
    let expectedBytes = status?.dbSize;
    const streamPromise = client.streamSnapshot(
      member,
      (blob) => {
        receivedByteCount += blob.length;
        reportProgress({ stage: 'stream', bytes: receivedByteCount, expected: expectedBytes });
        return streamSpooler.write(blob);
      },
      {
        signal,
        stallTimeoutMs,
        onStart: (start) => {
          expectedBytes = start.bytes;
        },
      },
    );
    await timeStage(options, 'stream', streamPromise);
    const spooledStream = await timeStage(options, 'walk', unlessAborted(streamSpooler.finish(true), signal));
    verifyChecksumAndRevision(spooledStream, member, quorumRevision);
    return { intake: spooledStream, threads };
  } catch (error) {
    // Close the threads first, because they use the spool file that the intake closes.
    await threads.close();
    await spoolerToAbortOnError?.abort();
    throw error;
  }
}

/**
 * Whether to hash in a separate thread. With only two processors, the thread costs more than it saves, unless the
 * processors lack SHA instructions, which makes hashing as slow as scanning.
 */
function isHashThreadFaster(): boolean {
  try {
    return availableParallelism() > 2 || !/ sha(_ni|2) /.test(readFileSync('/proc/cpuinfo', 'latin1'));
  } catch {
    return true;
  }
}

/**
 * Makes two checks that etcdctl omits: it recomputes the checksum, and compares the revision with the
 * cluster's.
 */
function verifyChecksumAndRevision(
  { sha256, trailer: sha256SentByMember, analysis: databaseScanResult }: Intake,
  member: Member,
  quorumRevision: bigint | undefined,
): void {
  if (sha256SentByMember === undefined) {
    throw new SnapshotOperationError(
      'backup.empty-stream',
      `member ${getMemberLabel(member)} sent no database`,
      {
        retryable: true,
      },
    );
  }
  if (sha256SentByMember !== sha256) {
    throw new SnapshotOperationError(
      'backup.digest-mismatch',
      `the stream of member ${getMemberLabel(member)} was corrupted in transit: its SHA-256 is ${sha256}, but the member sent ${sha256SentByMember}`,
      { retryable: true },
    );
  }
  // A cluster that was never written to is at revision 1, but has no row with that revision.
  if (
    databaseScanResult.decoded &&
    quorumRevision !== undefined &&
    BigInt(Math.max(1, databaseScanResult.revision)) < quorumRevision
  ) {
    throw new SnapshotOperationError(
      'backup.behind',
      `member ${getMemberLabel(member)} is behind: it sent revision ${databaseScanResult.revision}, the cluster was already at ${quorumRevision.toString()}`,
      { retryable: true },
    );
  }
}

/**
 * Whether another member might succeed. That excludes local errors, such as a full spool, and missing
 * permissions.
 */
function isMemberFailure(error: unknown): boolean {
  if (error instanceof EtcdError)
    return error.code !== 'etcd.cancelled' && error.code !== 'etcd.permission-denied';
  return (
    error instanceof SnapshotOperationError &&
    (error.code === 'backup.digest-mismatch' ||
      error.code === 'backup.behind' ||
      error.code === 'backup.empty-stream')
  );
}
