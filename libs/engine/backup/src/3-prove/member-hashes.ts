import {
  type EtcdClient,
  EtcdError,
  type Member,
  type MemberHash,
  type RankedMember,
  UNREACHABLE_CODES,
} from '@etcd-kloset/etcd';
import { withTimeoutOr } from '@etcd-kloset/timing';

/** Which members are asked for their hash. */
export type ProofScope = 'all' | 'source' | 'none';

/** A member's answer to HashKV, or the error that it returned. */
export interface MemberAnswer {
  readonly member: Member;
  readonly source: boolean;
  readonly answer: MemberHash | EtcdError;
}

/** How long lagging members are retried. A healthy follower catches up much sooner. */
const CATCH_UP_MS = 5_000;

/**
 * The first pause between retries. It doubles, because each answer may cost a member a full database scan.
 */
const PAUSE_MS = 100;

/**
 * All members are asked within this time after the snapshot began, in parallel if necessary. Kubernetes
 * compacts a revision five minutes after it was current, and then no member can hash it.
 */
const ASKED_WITHIN_MS = 4 * 60_000;

/** HashKV interprets revision 0 as the current revision. */
const CURRENT_REVISION = 0n;

/**
 * The revision of a cluster that was never written to. Its database file has revision 0, which HashKV would interpret
 * as the current revision.
 */
const FIRST_REVISION = 1;

export interface AskOptions {
  readonly client: Pick<EtcdClient, 'hashKV'>;
  /** The member that was read. */
  readonly source: Member;
  readonly ranked: readonly RankedMember[];
  /** The snapshot's revision. */
  readonly revision: number;
  /**
   * When the snapshot began, as a Unix time in milliseconds. Its revision was current at or after that time.
   */
  readonly snapshotStartMs: number;
  /**
   * Supplies the compaction revision of the snapshot. An answer with an earlier compaction revision cannot be compared, so
   * that member is asked again once it has caught up.
   */
  readonly getCompactRevision: () => Promise<number>;
  readonly scope: ProofScope;
  /** No further member is asked after this aborts. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * Asks the voters for their HashKV at the snapshot's revision. Call it as soon as that revision is known,
 * before it is compacted.
 *
 * Members are asked one at a time, with the leader last. A member applies no writes while it scans its
 * database, and the cluster stays available as long as only one member is blocked. Lagging members are asked
 * again at the end.
 */
export async function requestMemberHashes(options: AskOptions): Promise<MemberAnswer[]> {
  const { client, source, getCompactRevision, snapshotStartMs, signal } = options;
  const voters = listVotersInRequestOrder(options);
  if (voters.length === 0) return [];
  const hashOrErrorByMember = new Map<Member, MemberHash | EtcdError>();
  const requestHashesFromMembers = async (
    members: readonly Member[],
    requestHash: HashRequest,
  ): Promise<void> => {
    await runSeriallyUnlessSlow(members, snapshotStartMs + ASKED_WITHIN_MS, async (member) => {
      if (signal?.aborted === true) return;
      const answer = await requestHash(member);
      if (answer !== undefined) hashOrErrorByMember.set(member, answer);
    });
  };
  const revision = BigInt(Math.max(FIRST_REVISION, options.revision));
  const requestHashAtSnapshotRevision: HashRequest = (member) =>
    requestHashWithRetry(client, member, revision);
  await requestHashesFromMembers(voters, requestHashAtSnapshotRevision);

  const snapshotCompactRevision = await getCompactRevision();
  const membersAskedAtCurrentRevision = new Set<Member>();
  const retryHashOfLaggingMember: HashRequest = async (member) => {
    if (isFutureRevisionError(hashOrErrorByMember.get(member)) || membersAskedAtCurrentRevision.has(member))
      return requestHashAtSnapshotRevision(member);
    // At exactly its compaction revision, a member returns a stored hash for the previous compaction (3.5 and
    // later) or an error (3.4). Asked for its current revision it computes a new hash, which is usable if
    // that is still our revision. Try this only once, because it scans the whole database.
    membersAskedAtCurrentRevision.add(member);
    const currentHash = await requestHashWithRetry(client, member, CURRENT_REVISION);
    const isAtSameRevision = !(currentHash instanceof EtcdError) && currentHash.revision === revision;
    return isAtSameRevision && isFinalAnswer(currentHash, snapshotCompactRevision) ? currentHash : undefined;
  };
  const needsNoRetry = (member: Member): boolean => {
    const answer = hashOrErrorByMember.get(member);
    return (
      isFinalAnswer(answer, snapshotCompactRevision) ||
      (isCompactedError(answer) && membersAskedAtCurrentRevision.has(member))
    );
  };
  const deadlineMs = Date.now() + CATCH_UP_MS;
  for (
    let pauseMs = 0;
    signal?.aborted !== true && Date.now() <= deadlineMs;
    pauseMs = pauseMs * 2 || PAUSE_MS
  ) {
    const membersToRetry = voters.filter((member) => !needsNoRetry(member));
    if (membersToRetry.length === 0) break;
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
    await requestHashesFromMembers(membersToRetry, retryHashOfLaggingMember);
  }
  return voters.flatMap((member) => {
    const answer = hashOrErrorByMember.get(member);
    return answer === undefined ? [] : [{ member, source: member.id === source.id, answer }];
  });
}

type HashRequest = (member: Member) => Promise<MemberHash | EtcdError | undefined>;

/**
 * Asks the members in the background while the rows are still being walked and the compaction revision is
 * unknown.
 */
export class PendingHashes {
  readonly #compactRevision = Promise.withResolvers<number>();
  readonly #stopController = new AbortController();
  readonly #answers: Promise<MemberAnswer[]>;

  constructor(options: Omit<AskOptions, 'getCompactRevision' | 'signal'>) {
    const waitForCompactRevision = (): Promise<number> => this.#compactRevision.promise;
    this.#answers = requestMemberHashes({
      ...options,
      getCompactRevision: waitForCompactRevision,
      signal: this.#stopController.signal,
    });
    this.#answers.catch(() => undefined);
  }

  waitForAnswers(compactRevision: number): Promise<MemberAnswer[]> {
    this.#compactRevision.resolve(compactRevision);
    return this.#answers;
  }

  /** Stops asking further members. */
  stopRequesting(): void {
    this.#stopController.abort();
  }
}

/**
 * Lists the voters in the order in which they are asked. The source comes first, because the proof depends on
 * it.
 */
function listVotersInRequestOrder({
  scope: proofScope,
  ranked: rankedMembers,
  source,
}: AskOptions): Member[] {
  if (proofScope === 'none') return [];
  const getRequestPriority = ({ member, status }: RankedMember): number =>
    status?.leader === member.id ? 2 : member.id === source.id ? 0 : 1;
  return rankedMembers
    .filter(({ member }) => !member.isLearner && (proofScope === 'all' || member.id === source.id))
    .toSorted((one, other) => getRequestPriority(one) - getRequestPriority(other))
    .map(({ member }) => member);
}

/** Whether the answer is final, so that asking again would not help. */
function isFinalAnswer(answer: MemberHash | EtcdError | undefined, minCompactRevision: number): boolean {
  if (answer instanceof EtcdError) return !isFutureRevisionError(answer) && !isCompactedError(answer);
  return answer !== undefined && Math.max(0, Number(answer.compactRevision)) >= minCompactRevision;
}

function isFutureRevisionError(answer: MemberHash | EtcdError | undefined): boolean {
  return answer instanceof EtcdError && answer.code === 'etcd.future-revision';
}

function isCompactedError(answer: MemberHash | EtcdError | undefined): boolean {
  return answer instanceof EtcdError && answer.code === 'etcd.compacted';
}

/**
 * Asks a member, and retries once on a new connection. A proxy may have dropped the old one while it was
 * idle.
 */
async function requestHashWithRetry(
  client: AskOptions['client'],
  member: Member,
  revision: bigint,
): Promise<MemberHash | EtcdError> {
  const answer = await requestHashOnce(client, member, revision);
  const isUnreachable = answer instanceof EtcdError && UNREACHABLE_CODES.includes(answer.code);
  return isUnreachable ? requestHashOnce(client, member, revision) : answer;
}

async function requestHashOnce(
  client: AskOptions['client'],
  member: Member,
  revision: bigint,
): Promise<MemberHash | EtcdError> {
  try {
    return await client.hashKV(member, revision);
  } catch (error) {
    if (error instanceof EtcdError && error.code !== 'etcd.cancelled') return error;
    throw error;
  }
}

/**
 * After this time the next member is asked in parallel, because the current one is more likely hung than
 * scanning.
 */
const MAX_WAIT_PER_MEMBER_MS = 30_000;

/**
 * Runs the items one at a time, but within a deadline. An item that exceeds its share of the remaining time
 * continues in parallel with the next.
 *
 * @param deadlineMs the Unix time in milliseconds by which all items must have started
 * @returns the results in the order of the items
 */
async function runSeriallyUnlessSlow<Item, Result>(
  items: readonly Item[],
  deadlineMs: number,
  work: (item: Item) => Promise<Result>,
): Promise<Result[]> {
  const promises: Promise<Result>[] = [];
  for (const [index, item] of items.entries()) {
    const task = work(item);
    // A failure is thrown by `Promise.all` below.
    task.catch(() => undefined);
    promises.push(task);
    const timePerItemMs = (deadlineMs - Date.now()) / (items.length - index);
    if (index < items.length - 1)
      await withTimeoutOr(
        task,
        Math.max(0, Math.min(MAX_WAIT_PER_MEMBER_MS, timePerItemMs)),
        () => undefined,
      );
  }
  return Promise.all(promises);
}
