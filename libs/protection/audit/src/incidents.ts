/* Writes the start and the end of each incident to the journals of its clusters, and joins those entries again. */
import { describeError } from '@etcd-kloset/errors';
import {
  appendWithDeadline,
  type Cluster,
  type JournalEntry,
  type JournalEntryType,
} from '@etcd-kloset/kloset';
import { createLimiter } from '@etcd-kloset/timing';
import * as z from 'zod';
import { type ClusterAudit, clusterAuditSchema } from './audit-schema.ts';

const schema = clusterAuditSchema.shape.incidents.element.extend({ problem: z.string() });
type StoredIncident = z.infer<typeof schema>;

export const INCIDENT_ENTRY: JournalEntryType<StoredIncident> = { name: 'incident', schema };

interface IncidentChange {
  readonly data: Omit<StoredIncident, 'endedAt'> & {
    readonly clusters: string[];
    readonly store?: string | undefined;
  };
  readonly isResolution: boolean;
  readonly time: string;
}

interface IncidentMonitor {
  /** Names the installation and not one of its processes, because another process may record the end of an incident. */
  readonly actor: string;
  /** Returns undefined for a name that is not a cluster, and `later` during a known outage. */
  readonly openCluster: (name: string, store: string | undefined) => Promise<Cluster | 'later' | undefined>;
  readonly warn: (sentence: string) => void;
}

/** No write begins after this time, so that an outage of a whole fleet does not delay the next notifications. */
const ROUND_MS = 5000;

/** @returns the changes that must be repeated, each with only the clusters that still lack it */
export async function recordIncidentChanges<Change extends IncidentChange>(
  changes: readonly Change[],
  { actor, openCluster, warn }: IncidentMonitor,
): Promise<Change[]> {
  const limit = createLimiter(16);
  const startedAt = performance.now();
  const errors: unknown[] = [];
  const tryRecord = async ({ data, isResolution, time }: Change, name: string): Promise<boolean> => {
    if (performance.now() - startedAt > ROUND_MS) return false;
    try {
      const cluster = await openCluster(name, data.store);
      if (cluster === 'later') return false;
      const body = {
        ...data,
        since: new Date(data.since).toISOString(),
        endedAt: isResolution ? time : null,
      };
      if (cluster !== undefined) await appendWithDeadline(cluster, INCIDENT_ENTRY, body, actor);
      return true;
    } catch (error) {
      errors.push(error);
      return false;
    }
  };
  const remaining = await Promise.all(
    changes.map(async (change) => {
      const results = await Promise.all(
        change.data.clusters.map((name) => limit(() => tryRecord(change, name))),
      );
      return {
        ...change,
        data: { ...change.data, clusters: change.data.clusters.filter((_, index) => !results[index]) },
      };
    }),
  );
  if (errors.length > 0) warn(`a problem is not in the audit trail yet: ${describeError(errors[0])}`);
  return remaining.filter(({ data }) => data.clusters.length > 0);
}

/** Two monitors notice the same fault within this time of each other. */
const SAME_INCIDENT_MS = 15 * 60_000;

/** Lists each incident once, oldest first, although the services and several hosts may all have recorded it. */
export function joinIncidentEntries(
  entries: readonly JournalEntry<StoredIncident>[],
): ClusterAudit['incidents'] {
  const occurrences = [
    ...Map.groupBy(entries, ({ actor, body }) => JSON.stringify([actor, body.problem, body.since])).values(),
  ]
    .map((group) => group.findLast(({ body }) => body.endedAt !== null) ?? group.at(-1)!)
    .map(({ actor, body }) => ({ ...body, actor }))
    .sort((a, b) => Date.parse(a.since) - Date.parse(b.since));
  const incidents: typeof occurrences = [];
  for (const next of occurrences) {
    const same = incidents.findLast(
      ({ code, problem, actor, since, endedAt }) =>
        code === next.code &&
        (problem === next.problem || actor !== next.actor) &&
        Date.parse(next.since) <=
          (endedAt === null ? Date.parse(since) + SAME_INCIDENT_MS : Date.parse(endedAt)),
    );
    if (same === undefined) incidents.push(next);
    else if ((next.endedAt ?? '') > (same.endedAt ?? '')) same.endedAt = next.endedAt;
  }
  return incidents.map(({ code, title, severity, cause, since, endedAt }) => ({
    code,
    title,
    severity,
    cause,
    since,
    endedAt,
  }));
}
