import { type BackupResult, type CloudEvent, readEvents, type RedisHandle } from '@etcd-kloset/jobs';
import { type JobAnswer } from './request-with-failover.ts';
import { type Loss } from './power-loss.ts';

/** A backup request that the system has acknowledged. */
export interface Accepted {
  /** The id of the request or of its backup. The API accepts both. */
  readonly id: string;
  readonly cluster: string;
  readonly via: 'api' | 'queue' | 'schedule';
  /** When the request was sent, and when it was acknowledged. */
  readonly sentAt: number;
  readonly answeredAt: number;
}

export type Outcome =
  | {
      readonly state: 'committed' | 'failed' | 'cancelled';
      readonly backup: string;
      readonly code?: string;
      readonly snapshot?: string | undefined;
    }
  /** The request was in the last second of writes that Redis lost in a simulated power failure. */
  | { readonly state: 'lost' };

/** A snapshot that was reported to a client or in an event. */
export interface Reported {
  readonly snapshot: string;
  readonly cluster: string;
  readonly store: string;
  readonly proof: string;
  readonly revision: number;
}

/** The last answer to an API request that waited for its result. */
interface WaitAnswer {
  readonly backup: string;
  /** The id of the snapshot, or the code of the problem. */
  readonly verdict: string;
  readonly answeredAt: number;
}

/** A client that waits for the outcome of a request. */
export class Follower {
  isReported = false;
  readonly ended: Promise<void>;

  constructor(following: Promise<void>) {
    this.ended = following.finally(() => (this.isReported = true));
    // Awaited when all requests have ended.
    this.ended.catch(() => undefined);
  }
}

/** Records every acknowledgement and result, so that the test can verify them after the faults. */
export class Ledger {
  readonly accepted = new Map<string, Accepted>();
  readonly outcomes = new Map<string, Outcome>();
  readonly reported = new Map<string, Reported>();
  readonly answers: WaitAnswer[] = [];
  readonly losses: Loss[] = [];
  /** The backups for which a final event was emitted. */
  readonly withFinalEvent = new Set<string>();
  /** The waiting clients, by request id. */
  readonly following = new Map<string, Follower>();
  /** The attempt ids of each backup. Each attempt reads the cluster once. */
  readonly reads = new Map<string, Set<string>>();
  lastScheduledAt = 0;

  accept(accepted: Accepted): void {
    if (!this.accepted.has(accepted.id)) this.accepted.set(accepted.id, accepted);
  }

  /** The number of backups that had to read their cluster more than once. */
  get rereadCount(): number {
    return [...this.reads.values()].filter(({ size }) => size > 1).length;
  }

  get unresolved(): Accepted[] {
    return [...this.accepted.values()].filter(({ id }) => !this.outcomes.has(id));
  }

  report({ snapshot, cluster, store, proof, revision }: BackupResult): void {
    this.reported.set(snapshot, { snapshot, cluster, store, proof, revision });
  }

  /** Records the job's outcome if it has finished, and returns whether it has. */
  resolve(id: string, job: JobAnswer): boolean {
    if (job.state !== 'committed' && job.state !== 'failed' && job.state !== 'cancelled') return false;
    if (job.result !== undefined) this.report(job.result);
    const { code } = job.error ?? {};
    if (job.state !== 'committed' && code === undefined)
      throw new Error(`job ${job.id} failed without a code`);
    this.outcomes.set(id, {
      state: job.state,
      backup: job.id,
      snapshot: job.result?.snapshot,
      ...(code === undefined ? {} : { code }),
    });
    return true;
  }

  mayBeLost({ sentAt, answeredAt }: Pick<Accepted, 'sentAt' | 'answeredAt'>): boolean {
    return this.losses.some(({ from, to }) => sentAt <= to && answeredAt >= from);
  }

  /** Records all events until the signal is aborted. */
  async listen(redis: RedisHandle, signal: AbortSignal): Promise<void> {
    for await (const { event } of readEvents(redis, { from: '0', signal })) this.#recordEvent(event);
  }

  #recordEvent(event: CloudEvent): void {
    if (isEventOfType(event, 'backup.requested')) {
      const at = Date.parse(event.time);
      const { request, cluster, trigger } = event.data;
      if (trigger !== 'schedule' && trigger !== 'catch-up') return;
      this.lastScheduledAt = Math.max(this.lastScheduledAt, at);
      this.accept({ id: request, cluster, via: 'schedule', sentAt: at, answeredAt: at });
    } else if (isEventOfType(event, 'backup.started')) {
      const { backup, attempt } = event.data;
      const attempts = this.reads.get(backup) ?? new Set();
      this.reads.set(backup, attempts.add(attempt));
    } else if (isEventOfType(event, 'backup.committed')) {
      this.report(event.data.result);
      this.withFinalEvent.add(event.data.backup);
    } else if (isEventOfType(event, 'backup.failed')) this.withFinalEvent.add(event.data.backup);
  }
}

function isEventOfType<Type extends CloudEvent['type']>(
  event: CloudEvent,
  type: Type,
): event is CloudEvent<Type> {
  return event.type === type;
}
