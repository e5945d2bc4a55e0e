/*
 * The one table of the events that follow from problems and from stored results, for every kind of cluster. The events of a
 * backup's stages, and the totals of a maintenance job, come from the workers.
 */
import {
  type ClusterEvidence,
  type ClusterReading,
  type CommandAccess,
  formatRollbackCommand,
  listTopFolders,
  type KeptSnapshot,
  type Problem,
  type ProblemCode,
  type StoredResult,
  type StoreEvidence,
  toMaintenanceEvidence,
} from '@etcd-kloset/health';
import { type EventData, type EventType } from '@etcd-kloset/jobs/internal';
import { type MassDeletionPolicy } from '@etcd-kloset/kloset';
import { type StoreComparison } from '../copies/reconcile-copies.ts';
import { toSnapshotView } from '../snapshots/snapshot-view.ts';
import { type StoreState } from '../store-index/store-state.ts';
import { toMassDeletionReport } from '@etcd-kloset/catalog';

/** Without an id, the event's type decides it, or it is random. */
export type DerivedEvent = {
  [Type in EventType]: {
    readonly type: Type;
    readonly data: EventData<Type>;
    readonly id?: string;
    readonly time?: Date;
  };
}[EventType];

export interface Place {
  readonly store: string;
  readonly cluster: string;
}

/** What a round of monitoring knows about the place of a problem. */
export interface Facts {
  readonly nowMs: number;
  readonly cluster: ClusterEvidence | undefined;
  readonly reading: ClusterReading | undefined;
  readonly store: (StoreEvidence & Pick<StoreState, 'endangeredBy'>) | undefined;
  readonly comparison: StoreComparison | undefined;
  readonly lagAfterMs: number;
}

/** The store of a problem, and its cluster or the source of its replication. */
export interface Subject extends Place {
  readonly from: string;
}

interface ProblemRow {
  readonly codes: readonly ProblemCode[];
  readonly about: 'cluster' | 'store' | 'replication';
  /** Returns the event of an open problem. It is emitted again only with another `stage`. */
  readonly open: (
    subject: Subject,
    problem: Problem,
    facts: Facts,
    reportedStage: string | undefined,
  ) => (DerivedEvent & { readonly stage?: string }) | undefined;
  /** Returns the event of a problem that has ended, or `later` if the evidence for that is still missing. */
  readonly close?: (subject: Subject, stage: string, facts: Facts) => DerivedEvent | 'later' | undefined;
}

export const PROBLEM_EVENTS: Readonly<Record<string, ProblemRow>> = {
  rpo: {
    codes: ['backup.due', 'backup.too-old', 'backup.missing', 'backup.predates-cluster'],
    about: 'cluster',
    open({ store, cluster }, { code, since }, facts, reportedStage) {
      const rpo = describeRpo(facts);
      if (rpo === undefined || reportedStage === 'overdue') return undefined;
      const stage = code === 'backup.due' ? 'due' : 'overdue';
      const [data, id] = [{ store, cluster, ...rpo }, `${store}/${cluster}/${stage}/${Date.parse(since)}`];
      return stage === 'overdue'
        ? { type: 'cluster.overdue', data, id, stage }
        : {
            type: 'cluster.due',
            data: { ...data, missedAt: new Date(facts.nowMs - rpo.ageMs! + rpo.objectiveMs).toISOString() },
            id,
            stage,
          };
    },
    close({ store, cluster }, stage, facts) {
      if (facts.cluster?.policy.rpoMs === undefined) return undefined;
      const rpo = describeRpo(facts);
      if (rpo?.ageMs === undefined) return 'later';
      // The name was registered again, so its RPO has begun anew.
      if (rpo.ageMs > rpo.objectiveMs) return undefined;
      const id = `${store}/${cluster}/recovered/${facts.nowMs - rpo.ageMs}`;
      return {
        type: 'cluster.recovered',
        data: { store, cluster, ...rpo, wasOverdue: stage === 'overdue' },
        id,
      };
    },
  },
  lag: {
    codes: ['change-log.lagging'],
    about: 'cluster',
    open({ store, cluster }, _, { nowMs, cluster: evidence }, reportedStage) {
      if (evidence?.follower === undefined || reportedStage !== undefined) return undefined;
      const { storedUntil, enabledAt } = evidence.follower;
      const sinceMs = Math.max(
        Date.parse(storedUntil ?? enabledAt ?? '') || nowMs,
        Date.parse(enabledAt ?? '') || 0,
      );
      const data = { store, cluster, behindMs: nowMs - sinceMs, until: storedUntil };
      return {
        type: 'cluster.behind',
        data,
        id: `${store}/${cluster}/behind/${sinceMs}`,
        stage: String(sinceMs),
      };
    },
    close({ store, cluster }, stage, { cluster: evidence }) {
      if (evidence?.follower === undefined)
        return evidence?.undecided?.includes('change-log.lagging') === true ? 'later' : undefined;
      const until = evidence.follower.storedUntil;
      return until === undefined
        ? 'later'
        : {
            type: 'cluster.caught-up',
            data: { store, cluster, until },
            id: `${store}/${cluster}/caught-up/${stage}`,
          };
    },
  },
  retention: {
    codes: ['retention.stopped'],
    about: 'cluster',
    open({ store, cluster }, { cause, remedy }, { reading, nowMs }) {
      const { retentionStop, holds = [] } =
        reading === undefined ? {} : toMaintenanceEvidence(reading.stored, new Date(nowMs));
      const code = holds.some(({ kind }) => kind === 'wrong-time')
        ? 'retention.wrong-time'
        : 'retention.collapse';
      return {
        type: 'retention.stopped',
        data: { store, cluster, error: retentionStop ?? { code, message: cause, advice: remedy } },
      };
    },
    close: ({ store, cluster }) => ({ type: 'retention.resumed', data: { store, cluster } }),
  },
  outage: {
    codes: ['store.unavailable'],
    about: 'store',
    open: ({ store }, _, facts) =>
      facts.store?.error && { type: 'store.unreachable', data: { store, error: facts.store.error } },
    close: ({ store }) => ({ type: 'store.reachable', data: { store } }),
  },
  space: {
    codes: ['store.full'],
    about: 'store',
    open: ({ store }, _, facts) =>
      facts.store?.full && { type: 'store.full', data: { store, error: facts.store.full } },
    close: ({ store }) => ({ type: 'store.writable', data: { store } }),
  },
  lifecycle: {
    codes: ['store.endangered'],
    about: 'store',
    open({ store }, { cause }, facts) {
      const rules = facts.store?.endangeredBy?.map(({ rule, does, afterDays, message }) => ({
        rule,
        does,
        afterDays,
        message,
      }));
      return rules && { type: 'store.endangered', data: { store, rules }, stage: cause };
    },
  },
  replication: {
    codes: ['copy.lagging'],
    about: 'replication',
    open({ store, from }, _, { comparison, nowMs, lagAfterMs }) {
      const { late = [] } = comparison ?? {};
      const ageMs = late.reduce((most, { time }) => Math.max(most, nowMs - +time), 0);
      return late.length === 0
        ? undefined
        : { type: 'copy.lagging', data: { store, from, snapshots: late.length, ageMs, lagAfterMs } };
    },
    close: ({ store, from }) => ({ type: 'copy.recovered', data: { store, from } }),
  },
};

function describeRpo({
  cluster,
  nowMs,
}: Facts): { objectiveMs: number; ageMs: number | undefined } | undefined {
  if (cluster?.policy.rpoMs === undefined || cluster.backups === undefined) return undefined;
  const { restorable } = cluster.backups;
  return { objectiveMs: cluster.policy.rpoMs, ageMs: restorable && nowMs - Date.parse(restorable.time) };
}

export function describeResult(place: Place, { id: resultId, time, ...result }: StoredResult): DerivedEvent {
  const id = `${place.store}/${place.cluster}/${result.type}/${resultId}`;
  switch (result.type) {
    case 'restore': {
      const { type: _, ...restore } = result;
      // The id names no store, because a replication target has the same entry.
      return { type: 'restore.started', data: { ...place, ...restore }, id: resultId, time };
    }
    case 'retention':
      return {
        type: 'snapshots.forgotten',
        data: { ...place, count: result.count, snapshots: [...result.snapshots] },
        id,
      };
    case 'damage':
      return {
        type: 'store.damaged',
        data: { ...place, problems: result.problems, snapshots: result.snapshots },
        id,
      };
    case 'drill': {
      const { snapshot, error, recoveryMs, afterDataLoss } = result;
      return error === undefined
        ? { type: 'drill.passed', data: { ...place, snapshot, recoveryMs, afterDataLoss }, id }
        : { type: 'drill.failed', data: { ...place, snapshot, error }, id };
    }
  }
}

export function describeMassDeletions(
  place: Place,
  { stored }: ClusterReading,
  defaults: MassDeletionPolicy,
  access: CommandAccess,
): (DerivedEvent & { type: 'cluster.mass-deletion' })[] {
  return (stored.operations?.massDeletions ?? []).map(
    ({ since, until = since, timeline: _, ...deletion }) => {
      const times = { since: new Date(since), until: new Date(until) };
      const report = toMassDeletionReport(
        place.cluster,
        { ...deletion, ...times } as Parameters<typeof toMassDeletionReport>[1],
        stored.policy?.massDeletion ?? defaults,
      );
      const command = formatRollbackCommand(access, place.cluster, deletion.revisionBefore);
      const prefixes = report.prefixes && listTopFolders(report.prefixes);
      return { type: 'cluster.mass-deletion', data: { ...report, ...place, prefixes, command } };
    },
  );
}

/** The event of a snapshot that no worker has reported. */
export function describeFoundSnapshot(
  place: Place,
  snapshot: KeptSnapshot,
): DerivedEvent & { type: 'snapshot.found' } {
  const { id, proof, time, endedKeys, insteadOf } = toSnapshotView(snapshot, place.store);
  return {
    type: 'snapshot.found',
    data: {
      ...place,
      snapshot: id,
      proof,
      time,
      endedKeys,
      afterDataLoss: insteadOf === undefined ? undefined : true,
    },
  };
}
