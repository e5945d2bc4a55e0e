import { PROBLEM_KINDS, type ProblemCode, type Severity } from './problem-kinds.ts';

/** The remedies that the product can carry out. Each interface offers them in its own way: as a command, a route or a button. */
export const PROBLEM_ACTIONS = [
  'back-up',
  'confirm-new-cluster',
  'acknowledge',
  'accept-retention',
  'drill',
  'check',
  'resume-schedule',
  'renew-key',
] as const;
export type ProblemAction = (typeof PROBLEM_ACTIONS)[number];

/** An open problem. Its texts contain no relative times, so they change only when the facts do. */
export interface Problem {
  /** The id stays the same for as long as the problem is open. Together with `since`, it identifies one occurrence. */
  readonly id: string;
  readonly code: ProblemCode;
  readonly severity: Severity;
  readonly store?: string | undefined;
  /** The affected clusters. The texts name no cluster, because a reader may be allowed to see only some of them. */
  readonly clusters: readonly string[];
  /** The problem may affect further clusters, whose definitions cannot be read. */
  readonly hasUnknownClusters?: boolean | undefined;
  /** When the problem began, or else when it was first seen (RFC 3339). */
  readonly since: string;
  /** The cause in a few words, if the title of the problem's kind does not state it. */
  readonly reason?: string | undefined;
  readonly cause: string;
  readonly remedy: string;
  readonly action?: ProblemAction | undefined;
  /** The last state before a loss of data: a revision, or the last write in the change log after a snapshot. */
  readonly restorePoint?:
    { readonly revision: number } | { readonly snapshot: string; readonly time: 'now' } | undefined;
  /** What a mass deletion removed: Kubernetes objects, and the keys under these prefixes. */
  readonly deleted?: { readonly hasObjects: boolean; readonly prefixes: readonly string[] } | undefined;
  /** The token that closes the problem when it is stored as acknowledged. */
  readonly acknowledgement?: string | undefined;
  /**
   * The id that a confirmation names. Default: the acknowledgement. An incident without one stays open until a new
   * backup exists, or until a stronger key has confirmed it.
   */
  readonly incident?: string | undefined;
  /** The id of the problem that explains this one. Notifications report only that problem. */
  readonly causedBy?: string | undefined;
  /** Set if other clusters can have the problem for the same reason. */
  readonly sharedCause?: SharedCause | undefined;
  /** When an outage ended (RFC 3339). It stays open while its clusters catch up. */
  readonly endedAt?: string | undefined;
}

export interface SharedCause {
  /** What the clusters have in common: their etcd, or the services that write to their store. */
  readonly scope: string;
  readonly fault: string;
}

/** The open problems of an installation. It is plain JSON, and is passed back in when the next list is derived. */
export interface ProblemList {
  /** When the list was derived (RFC 3339). */
  readonly time: string;
  /** The open problems, with the most serious one first. */
  readonly problems: readonly Problem[];
  /** Problems that have not yet lasted for the settling time. */
  readonly pending: readonly Problem[];
  /** The clusters for which there is not enough evidence to report them as healthy. */
  readonly unconfirmed: readonly UnconfirmedCluster[];
  /** There may be further clusters, whose definitions have not been read. */
  readonly hasUnknownClusters?: boolean | undefined;
}

export interface UnconfirmedCluster {
  readonly cluster: string;
  readonly status: 'unknown' | 'starting';
  readonly reason: string;
  /** The problems that are not open yet, only because the cluster was just added, resumed or recovered. */
  readonly postponed?: readonly ProblemCode[] | undefined;
}

/** What one rule has found. `listProblems` adds the problem's id, its start time and the link to its cause. */
export interface Finding extends Pick<
  Problem,
  | 'code'
  | 'reason'
  | 'cause'
  | 'remedy'
  | 'action'
  | 'restorePoint'
  | 'deleted'
  | 'acknowledgement'
  | 'incident'
  | 'endedAt'
  | 'sharedCause'
  | 'hasUnknownClusters'
> {
  /** Distinguishes several problems of one kind in the same place. */
  readonly subject?: string | undefined;
  readonly since?: string | undefined;
  /** Replaces the severity of the kind. */
  readonly severity?: Severity | undefined;
  /** For a finding about a store or the services: the affected clusters. Default: all of their clusters. */
  readonly clusters?: readonly string[] | undefined;
  /** The evidence shows a cause of its own, so that no outage explains the finding. */
  readonly hasOwnCause?: boolean | undefined;
  /** Set if a further test decides when the problem opens, instead of the settling time. */
  readonly isConfirmed?: boolean | undefined;
}

export function formatProblemTitle({ code, reason }: Pick<Problem, 'code' | 'reason'>): string {
  return reason === undefined ? PROBLEM_KINDS[code].title : `${PROBLEM_KINDS[code].title}: ${reason}`;
}

/** The first few items, and the number of the others. */
export function formatTruncatedList(items: readonly string[], limit = 5): string {
  const shownText = items.slice(0, limit).join(', ');
  return items.length > limit ? `${shownText} and ${items.length - limit} more` : shownText;
}

/** Ends a text with a full stop, unless it has one. */
export function asSentence(text: string): string {
  return /[.!?]$/.test(text) ? text : `${text}.`;
}

export const REFUSED_OBJECT_REMEDY =
  "Correct that object's permissions, its owner or its KMS key. `etcd-kloset check` lists all objects that cannot be read.";
