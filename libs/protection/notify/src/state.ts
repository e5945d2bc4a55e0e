import { type ProblemList, type SharedCause } from '@etcd-kloset/health';
import { type EventData } from '@etcd-kloset/jobs/webhooks';

/** Where a notifier keeps its state between rounds. */
export interface NotifierStateStore {
  /** @returns undefined before the first round */
  load(): Promise<NotifierState | undefined>;
  /** Called after every delivery, and once in each round. A slow store may skip a state whose `revision` it already has. */
  save(state: NotifierState): Promise<void>;
}

/** Everything that a notifier remembers. It is plain JSON. */
export interface NotifierState {
  /** Increases whenever a problem opens or closes, or a message is delivered. Of two copies, the one with the higher revision is newer. */
  readonly revision: number;
  /** The problem list of the last notification round. The next list must be derived from it. */
  readonly list: ProblemList | undefined;
  readonly channels: Readonly<Record<string, ChannelState>>;
  readonly recorders?: RecorderState | undefined;
}

export interface ChannelState {
  /** The incidents that are open in the channel. */
  readonly told: readonly NotifiedIncident[];
  readonly heartbeat?: HeartbeatState | undefined;
  /** Set after a failed delivery: how many have failed in a row, and when to try again (RFC 3339). */
  readonly retry?: { readonly failures: number; readonly at: string } | undefined;
}

/** What a heartbeat's monitor has received. */
export interface HeartbeatState {
  /** When each open mass deletion was first delivered (RFC 3339), by the id of its problem. */
  readonly deletions: Readonly<Record<string, string>>;
  /** Why the last ping failed: only because of mass deletions, or because of another problem. */
  readonly failure?: 'deletion' | 'problem' | undefined;
}

export interface NotifiedIncident {
  /** The incident as it was last sent to the channel. */
  readonly data: EventData<'problem.opened'>;
  /** Identifies the alert in PagerDuty. Incidents that were reported as one, because of their cause, have the same key. */
  readonly dedupKey: string;
  readonly sharedCause?: SharedCause | undefined;
  /** The incident has ended, and its resolution waits for the others with the same key. */
  readonly hasEnded?: boolean | undefined;
  /** The delivery failed, but the receiver may still have received the message. */
  readonly isUnconfirmed?: boolean | undefined;
}

export interface IncidentChange {
  readonly data: EventData<'problem.opened'>;
  readonly isResolution: boolean;
  /** When the change was noticed (RFC 3339). */
  readonly time: string;
}

export interface RecorderState {
  readonly open: readonly NotifiedIncident[];
  /** The changes that each recorder still lacks, by its name. */
  readonly pending: Readonly<Record<string, readonly IncidentChange[]>>;
}
