import { printable } from '@etcd-kloset/errors';
import { type CloudEvent, summarizeEvent } from '@etcd-kloset/jobs/internal';
import { findRaisedProblem } from './raised-and-resolved-problems.ts';

/** An event as people read it. All texts are plain text. */
export interface Notification {
  /** Such as `[CRITICAL] The store main is full.` */
  readonly title: string;
  readonly summary: string;
  /** Causes and advice, one for each line. Empty if the summary says it all. */
  readonly details: string;
  /** The page of the console, if `api.publicUrl` is set. */
  readonly link: string | undefined;
}

/** Short enough for every format even after escaping. */
const MAX_DETAILS = 2500;

export function describeEvent(
  event: CloudEvent,
  isResolution: boolean,
  publicUrl: string | undefined,
): Notification {
  const summary = summarizeEvent(event.type, event.data);
  const status = isResolution ? 'resolved' : (findRaisedProblem(event)?.severity ?? 'info');
  return {
    title: `[${status.toUpperCase()}] ${summary}`,
    summary,
    details: truncate(printable(listDetails(event.data).join('\n')), MAX_DETAILS),
    link: publicUrl && `${publicUrl.replace(/\/$/, '')}/#${consolePath(event.data)}`,
  };
}

function listDetails(data: CloudEvent['data']): string[] {
  if ('error' in data) return [data.error.message, data.error.advice ?? []].flat();
  if ('revisionBefore' in data) {
    const kinds = Object.entries(data.kinds).map(([kind, count]) => `${kind}: ${count}`);
    return [
      `Deleted: ${kinds.join(', ')}.`,
      'Restore single objects from the console, or the whole cluster with:',
      data.command,
    ];
  }
  if ('rules' in data) return data.rules.map(({ message }) => message);
  return 'reason' in data ? [data.reason] : [];
}

function consolePath(data: CloudEvent['data']): string {
  if ('cluster' in data) return `/clusters/${encodeURIComponent(data.cluster.toWellFormed())}`;
  return 'store' in data ? `/stores/${data.store}` : '/events';
}

/** At most `length` UTF-16 code units, without a split surrogate pair. */
export function truncate(text: string, length: number): string {
  return text.length <= length ? text : `${text.slice(0, length - 1).replace(/[\ud800-\udbff]$/, '')}…`;
}
