/*
 * Passes every change of an incident to the event stream and the journal. A channel is never told of an incident that ended
 * before it could be delivered, but a recorder is, because that incident is often the recorder's own outage.
 */
import { listIncidentChangesToSend, type Situation } from './compare-incidents.ts';
import { type IncidentChange, type RecorderState } from './state.ts';

/** Records changes, oldest first, and returns those that a later round must repeat. */
export type IncidentRecorder = (changes: readonly IncidentChange[]) => Promise<readonly IncidentChange[]>;

/** Limits the state of a recorder that never works. Its oldest changes are dropped. */
const MAX_PENDING = 2000;

/** @returns undefined if no incident has opened, become more severe or ended */
export function queueIncidentChanges(
  { problemList, labels, findAccess }: Situation,
  recorderNames: readonly string[],
  { open, pending }: RecorderState = { open: [], pending: {} },
): RecorderState | undefined {
  if (recorderNames.length === 0) return undefined;
  const changes = listIncidentChangesToSend(
    // Viewers can read the event stream, and must not learn the address of a store.
    { problemList, labels, findAccess: (problem) => ({ ...findAccess?.(problem), store: undefined }) },
    { name: '', source: '', format: 'cloudevents', events: ['problem.opened'] },
    open,
  );
  if (changes.length === 0) return undefined;
  const changedKeys = new Set(changes.map(({ incident }) => incident.dedupKey));
  const added = changes.map(({ incident: { data }, isResolution }) => ({
    data,
    isResolution,
    time: problemList.time,
  }));
  return {
    open: [
      ...open.filter(({ dedupKey }) => !changedKeys.has(dedupKey)),
      ...changes.flatMap(({ incident, isResolution }) => (isResolution ? [] : incident)),
    ],
    pending: Object.fromEntries(
      recorderNames.map((name) => [name, [...(pending[name] ?? []).slice(-MAX_PENDING), ...added]]),
    ),
  };
}
