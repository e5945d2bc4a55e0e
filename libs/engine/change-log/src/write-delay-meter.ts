/*
 * Measures how long a write may have taken to reach the follower. A watch that is silent may be idle or stalled, so etcd is asked for
 * its revision regularly. Every later revision was written after that request was sent.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { type EtcdClient } from '@etcd-kloset/etcd';

const PROBE_INTERVAL_MS = 2000;
/** A write that may have taken longer to arrive counts as late, and a time whose state may be older by more is refused. */
export const MAX_TIME_UNCERTAINTY_MS = 5000;
/** Limits the memory while the watch is held up. */
const MAX_ANSWERS = 100;

export class WriteDelayMeter {
  /** Ascending by revision. `askedAt` is a `performance.now()` value. */
  readonly #answers: { readonly revision: number; readonly askedAt: number }[] = [];

  /** Reads the cluster's revision, and remembers when it was asked for. */
  async readRevision(client: Pick<EtcdClient, 'linearizableRevision'>): Promise<bigint> {
    const askedAt = performance.now();
    const answer = await client.linearizableRevision();
    const [revision, last] = [Number(answer), this.#answers.at(-1)];
    // A lower revision comes from an etcd that was rolled back, and says nothing about this history.
    if (last !== undefined && (revision < last.revision || askedAt < last.askedAt)) return answer;
    if (revision === last?.revision || this.#answers.length === MAX_ANSWERS) this.#answers.pop();
    this.#answers.push({ revision, askedAt });
    return answer;
  }

  /** Repeats {@link readRevision} until the signal is aborted. The watch reports failures. */
  async probeUntilAborted(
    client: Pick<EtcdClient, 'linearizableRevision'>,
    signal: AbortSignal,
  ): Promise<void> {
    for (let askedAt = performance.now(); ;) {
      const pauseMs = Math.max(0, askedAt + PROBE_INTERVAL_MS - performance.now());
      await sleep(pauseMs, undefined, { signal }).catch(() => undefined);
      if (signal.aborted) return;
      askedAt = performance.now();
      await this.readRevision(client).catch(() => undefined);
    }
  }

  /** Returns the most milliseconds that can have passed since a revision was written, if that is known. Revisions must ascend. */
  measureMaxDelayMs(revision: number): number | undefined {
    const answers = this.#answers;
    while (answers.length > 1 && answers[1]!.revision < revision) answers.shift();
    const [answer] = answers;
    return answer === undefined || answer.revision >= revision
      ? undefined
      : Math.ceil(performance.now() - answer.askedAt);
  }
}
