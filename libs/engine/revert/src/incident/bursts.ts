/* Groups writes into bursts. A burst is one action in one scope, such as a deployment. */
import { getStringAtPath } from '@etcd-kloset/kubernetes';
import { MINUTE_MS } from '@etcd-kloset/timing';
import { MANAGER, UNFINISHED_MANAGER } from '../cluster/kube-api.ts';
import { isControllerName } from '../objects/field-managers.ts';
import { isContainer } from '../objects/object-fields.ts';
import { MAX_PAUSE_MS } from './period.ts';
import { type ScopedWrite } from './scoped-writes.ts';
import { findRecordedRelease, isApplicationScope } from './scopes.ts';

/** The writes of a burst, oldest first. The bursts of one scope do not overlap, so a range and a scope select exactly one. */
export type Burst = readonly ScopedWrite[];

/** Outside an application, only their timing relates two writes. */
export const UNMANAGED_PAUSE_MS = 10_000;
/** Helm may wait for its hooks and pods between two writes. A killed Helm leaves its record pending for good. */
const HELM_PAUSE_MS = 10 * MINUTE_MS;

interface OpenBurst {
  readonly writes: ScopedWrite[];
  /** The index of the last write to each key. */
  readonly indexes: Map<string, number>;
  /** Helm writes its record before and after the objects of a release. */
  helm?: 'running' | 'finished';
  isRevert?: boolean;
  /** The last write that no controller made. */
  lastAction?: ScopedWrite;
}

/** @param writes oldest first. @returns ordered by their first writes */
export function groupWrites(writes: readonly ScopedWrite[]): Burst[] {
  const bursts: Burst[] = [];
  const openBursts = new Map<string, OpenBurst>();
  // A consequence continues the open burst, so its cause must have opened one first, also within one revision.
  const causesFirst = writes.toSorted(
    (a, b) => a.revision - b.revision || Number(a.isConsequence) - Number(b.isConsequence),
  );
  for (const write of causesFirst) {
    const id = write.place.prefix + write.scope;
    let burst = openBursts.get(id);
    const start = burst === undefined ? 0 : findNextStart(burst, write);
    if (burst === undefined || start !== undefined) {
      const moved = burst?.writes.splice(start!) ?? [];
      burst = { writes: [], indexes: new Map() };
      openBursts.set(id, burst);
      bursts.push(burst.writes);
      for (const each of moved) append(burst, each);
    }
    append(burst, write);
  }
  return bursts.filter(({ length }) => length > 0).sort((a, b) => a[0]!.revision - b[0]!.revision);
}

export function isHelmRecord({ place }: ScopedWrite): boolean {
  return findRecordedRelease(place) !== undefined;
}

export function isByRevert({ managers }: ScopedWrite): boolean {
  return managers.includes(UNFINISHED_MANAGER) || managers.includes(MANAGER);
}

export function isByController({ managers }: ScopedWrite): boolean {
  return managers.length > 0 && managers.every(isControllerName);
}

function append(burst: OpenBurst, write: ScopedWrite): void {
  const index = burst.writes.push(write) - 1;
  if (!isByController(write)) burst.lastAction = write;
  else if (burst.lastAction !== undefined) return;
  burst.indexes.set(write.key, index);
  burst.isRevert ||= isByRevert(write);
  if (!isHelmRecord(write) || burst.isRevert) return;
  const status = getStringAtPath(write.labels, 'status');
  if (/^(pending|uninstalling)/.test(status) && write.type !== 'deleted') burst.helm = 'running';
  else if (burst.helm === 'running' && /^(deployed|failed)$/.test(status)) burst.helm = 'finished';
}

function getMaxPauseMs({ writes, helm }: OpenBurst): number {
  if (helm === 'running') return HELM_PAUSE_MS;
  return isApplicationScope(writes[0]!.scope) ? MAX_PAUSE_MS : UNMANAGED_PAUSE_MS;
}

/** @returns undefined if the write continues the burst, and otherwise the index from which its writes belong to the next one */
function findNextStart(burst: OpenBurst, write: ScopedWrite): number | undefined {
  const { writes, indexes, helm, isRevert = false, lastAction } = burst;
  const last = writes.at(-1)!;
  // No revision within a gap can be restored, so its writes cannot be divided.
  if ((write.gap ?? last.gap) !== undefined) return write.gap === last.gap ? undefined : writes.length;
  if (isByRevert(write) && !isRevert) return writes.length;
  if (write.isConsequence) return undefined;
  const isDeletion = write.type === 'deleted';
  const pauseMs = write.atMs - (lastAction ?? last).atMs;
  // A controller reacts to an action, so its write neither ends nor prolongs one.
  if (isByController(write) && lastAction !== undefined)
    return pauseMs > Math.max(MAX_PAUSE_MS, getMaxPauseMs(burst)) ? writes.length : undefined;
  if (lastAction === undefined && write.managers.length > 0 && !isByController(write)) return writes.length;
  if (pauseMs > getMaxPauseMs(burst) || helm === 'finished') return writes.length;
  if (isByRevert(write)) return undefined;
  if (isRevert && !isDeletion) return writes.length;
  const startsHelm =
    isHelmRecord(write) &&
    (write.type === 'created' ||
      (!isDeletion && write.labels['status'] === 'uninstalling' && helm === undefined));
  // Helm removes its oldest records just before it creates the next one.
  if (startsHelm)
    return helm === undefined
      ? writes.findLastIndex((each) => !isHelmRecord(each) || each.type !== 'deleted') + 1
      : writes.length;
  if (helm === 'running' || isHelmRecord(write)) return undefined;
  if (isDeletion && isContainer(write.place) && writes.some(({ type }) => type !== 'deleted'))
    return writes.length;
  const earlier = indexes.get(write.key);
  if (earlier === undefined || write.type === 'created' || isBookkeeping(write)) return undefined;
  // One action writes each object once, so the next action began at the longest pause since that write.
  const getPauseMs = (index: number): number => (writes[index] ?? write).atMs - writes[index - 1]!.atMs;
  let start = writes.length;
  for (let index = start - 1; index > earlier; index--)
    if (getPauseMs(index) > getPauseMs(start)) start = index;
  return start;
}

/** Controllers add these fields to an object that they have noticed. */
function isBookkeeping({ type, fields }: ScopedWrite): boolean {
  return (
    type === 'changed' &&
    fields.every((field) => /^metadata\.(annotations|finalizers|ownerReferences)/.test(field))
  );
}
