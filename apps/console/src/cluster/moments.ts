import { type CloudEvent } from '@etcd-kloset/client';
import { type Cluster } from '../api/clusters.ts';
import { describeEvent, isWrong } from '../events/describe-event.ts';
import { sayReasons } from '../snapshot/reasons.ts';
import { formatDuration } from '../ui/format.ts';
import { type Meaning } from '../ui/mark.tsx';
import { PROOFS } from '../ui/proof-mark.tsx';
import { type Decision, type Job, type Snapshot } from './cluster-data.ts';

/** Something that happened to a cluster, on its timeline. */
export interface Moment {
  readonly id: string;
  readonly time: string;
  readonly meaning: Meaning;
  readonly word: string;
  readonly text?: string | undefined;
  /** How often it happened, one after the other, where that is more than once. */
  readonly count?: number;
  /** Where it is one: what becomes of it is `decision`. */
  readonly snapshot?: Snapshot;
  readonly decision?: Decision | undefined;
  /** A backup that can be tried again. */
  readonly job?: Job;
}

interface Told {
  readonly snapshots: readonly Snapshot[];
  readonly decisions: readonly Decision[];
  readonly failed: readonly Job[];
  readonly events: readonly CloudEvent[];
  /** The last one, whose event may be forgotten. */
  readonly drill?: Cluster['status']['drill'];
}

export const KINDS = { all: 'Everything', snapshots: 'Snapshots', wrong: 'What went wrong' } as const;
export type Kind = keyof typeof KINDS;

/** The timeline of a cluster, the newest first. */
export function momentsOf({ snapshots, decisions, failed, events, drill }: Told): Moment[] {
  const decided = new Map(decisions.map((decision) => [decision.id, decision]));
  // A snapshot may be in two stores of which neither is replicated to the other.
  const byId = new Map(snapshots.toReversed().map((snapshot) => [snapshot.id, snapshot]));
  const isTold = events.some(
    ({ type, data }) =>
      (type === 'drill.passed' || type === 'drill.failed') &&
      data.snapshot === drill?.snapshot &&
      data.revision === undefined,
  );
  const moments = [
    ...(drill === undefined || isTold ? [] : [momentOfDrill(drill)]),
    ...[...byId.values()].map((snapshot) => momentOfSnapshot(snapshot, decided.get(snapshot.id))),
    ...failed.map(momentOfJob),
    ...events.flatMap((event) => momentOfEvent(event) ?? []),
  ];
  return together(moments.sort((a, b) => Date.parse(b.time) - Date.parse(a.time)));
}

export function isOfKind({ snapshot, meaning }: Moment, kind: Kind): boolean {
  if (kind === 'snapshots') return snapshot !== undefined;
  return kind === 'all' || isWrong(meaning);
}

function momentOfSnapshot(snapshot: Snapshot, decision: Decision | undefined): Moment {
  const { id, time, proof, proofReason, warnings, alarms } = snapshot;
  const word = proof === 'proven' ? 'Backed up' : PROOFS[proof].word;
  return {
    id,
    time,
    meaning: alarms === undefined ? PROOFS[proof].meaning : 'bad',
    word: alarms === undefined ? word : `${word}, with alarm ${alarms.join(' and ')}`,
    text: proofReason ?? warnings[0],
    snapshot,
    decision,
  };
}

function momentOfJob(job: Job): Moment {
  const { id, state, error, finishedAt, requestedAt } = job;
  const isCancelled = state === 'cancelled';
  return {
    id,
    time: finishedAt ?? requestedAt,
    meaning: isCancelled ? 'none' : 'bad',
    word: isCancelled ? 'Backup cancelled' : 'Backup failed',
    text: isCancelled ? undefined : [error?.message, error?.advice].join(' '),
    job,
  };
}

function momentOfDrill({ at, passed, recoverySeconds, error }: NonNullable<Told['drill']>): Moment {
  return {
    id: `drill ${at}`,
    time: at,
    meaning: passed ? 'good' : 'bad',
    word: passed ? 'Drill passed' : 'Drill failed',
    text: recoverySeconds === undefined ? error?.message : `served after ${formatDuration(recoverySeconds)}`,
  };
}

/** Nothing for what the timeline has already: snapshots and backups that failed. */
function momentOfEvent(event: CloudEvent): Moment | undefined {
  if (event.type.startsWith('backup.') || event.type === 'snapshot.found') return undefined;
  const { meaning, what, more } = describeEvent(event);
  return { id: event.id, time: event.time, meaning, word: what, text: more };
}

/** What happened again and again, such as a cluster that does not answer, is told once, at its last time. */
function together(moments: readonly Moment[]): Moment[] {
  const told: Moment[] = [];
  for (const moment of moments) {
    const last = told.at(-1);
    const isSame =
      last !== undefined &&
      last.snapshot === undefined &&
      last.job === undefined &&
      last.word === moment.word &&
      last.text === moment.text;
    if (isSame) told[told.length - 1] = { ...last, count: (last.count ?? 1) + 1 };
    else told.push(moment);
  }
  return told;
}

/** `daily, weekly`; `goes next`; nothing where it is not known. */
export function fateOf(decision: Decision | undefined): string {
  if (decision === undefined) return '';
  return decision.keep ? sayReasons(decision.reasons) : 'goes next';
}
