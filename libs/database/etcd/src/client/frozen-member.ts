/*
 * Distinguishes a frozen member from an idle or busy one while a watch receives nothing.
 *
 * HTTP/2 pings cannot do that quickly, because etcd disconnects a client that sends more than one in five seconds. The probe is a request
 * that a member answers from memory, so a slow disk, a HashKV, a defragmentation or an election does not delay it.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { unlessAborted, withTimeoutOr } from '@etcd-kloset/timing';
import { EtcdError } from './etcd-error.ts';

/** The watched member is probed after it has sent nothing for this long. */
const QUIET_MS = 1500;
/** The other members are probed if the watched member has not answered after this long. */
const ANSWER_MS = 1000;
/**
 * After another member has answered its probe, the watched member gets this much more time to answer, because the delay
 * may have been in this process or its network.
 */
const GRACE_MS = 500;
/** If the watched member is the only known voter: how often to check whether the client has discovered other voters. */
const SINGLE_VOTER_MS = 60_000;

/** Resolves to whether a member has answered. */
type Probe = () => Promise<boolean>;

export interface MemberProbes {
  readonly probeWatchedMember: Probe;
  /** Returns a probe for each other voter. */
  readonly listOtherVoterProbes: () => readonly Probe[];
  /** Moves all calls away from the watched member. */
  readonly abandonWatchedMember: (error: EtcdError) => void;
}

/**
 * Resolves to an error once the watched member stops responding while another voter still responds. It rejects when the
 * signal is aborted.
 *
 * @param getSilentSinceMs returns the `performance.now()` at which the watch last had no reason to wait for the member
 */
export async function waitUntilMemberFreezes(
  endpoint: string,
  probes: MemberProbes,
  getSilentSinceMs: () => number,
  signal: AbortSignal,
): Promise<EtcdError> {
  let probedAt = -Infinity;
  for (;;) {
    const msUntilNextProbe =
      probes.listOtherVoterProbes().length === 0
        ? SINGLE_VOTER_MS
        : Math.max(getSilentSinceMs(), probedAt) + QUIET_MS - performance.now();
    if (msUntilNextProbe > 0) {
      await sleep(msUntilNextProbe, undefined, { signal });
      continue;
    }
    const silentSince = getSilentSinceMs();
    if (
      (await unlessAborted(isSilentWhileOthersAnswer(probes), signal)) &&
      getSilentSinceMs() === silentSince
    )
      return new EtcdError(
        'etcd.timeout',
        `${endpoint} has stopped answering, although other members answer.`,
        {
          advice: 'Check whether this member, its host or its network hangs.',
          retryable: true,
          context: { endpoint },
        },
      );
    probedAt = performance.now();
  }
}

async function isSilentWhileOthersAnswer({
  probeWatchedMember,
  listOtherVoterProbes,
}: MemberProbes): Promise<boolean> {
  const watchedMemberAnswerPromise = probeWatchedMember();
  const watchedMemberAnswersWithin = (ms: number): Promise<boolean> =>
    withTimeoutOr(watchedMemberAnswerPromise, ms, () => false);
  if (await watchedMemberAnswersWithin(ANSWER_MS)) return false;
  const otherVoterAnswerDeferred = Promise.withResolvers<boolean>();
  const otherVoterProbePromises = listOtherVoterProbes().map(async (probe) => {
    if (await probe()) otherVoterAnswerDeferred.resolve(true);
  });
  Promise.all(otherVoterProbePromises).then(
    () => otherVoterAnswerDeferred.resolve(false),
    otherVoterAnswerDeferred.reject,
  );
  return (await otherVoterAnswerDeferred.promise) && !(await watchedMemberAnswersWithin(GRACE_MS));
}
