import { type ClusterState, type HealthProblem, readClusterStates } from '@etcd-kloset/catalog';
import { suggestClusters } from '@etcd-kloset/kloset';
import { type Action } from '../commands/command.ts';
import { type statusOptions } from '../commands/status.ts';
import { formatCount, formatDuration, formatTime } from '../output/format.ts';
import { PROOF_LABELS } from '../output/snapshot-text.ts';
import { formatTable } from '../output/table.ts';
import { withStore } from '../store/with-store.ts';
import { UsageError } from '../usage-error.ts';
import { formatPrometheusMetrics, writeTextfile } from './status-textfile.ts';
import { reportUnreadable } from './report-unreadable.ts';

export const status: Action<typeof statusOptions> = async (invocation) => {
  const { options, report } = invocation;
  const { cluster, maxAge, warnAge, requireDrill, maxLag, textfile } = options;
  if (maxAge !== undefined && warnAge !== undefined && warnAge >= maxAge) {
    throw new UsageError(
      '--warn-age must be less than --max-age.',
      'Lower --warn-age, for example to three quarters of --max-age.',
    );
  }
  const policy = { rpoMs: maxAge, maxLagMs: maxLag, maxDrillAgeMs: requireDrill };
  const now = new Date();
  const { clusters, url, suggestion } = await withStore(invocation, 'read', async (store, ring) => {
    const clusters = await readClusterStates(store, ring, { ...policy, cluster, now });
    const isUnknown = cluster !== undefined && clusters.every(({ newest }) => newest === undefined);
    return {
      clusters,
      url: store.storage.url,
      suggestion: isUnknown ? await suggestClusters(store, ring, cluster) : undefined,
    };
  });
  if (textfile !== undefined) {
    if (!textfile.endsWith('.prom'))
      report.warn(`node_exporter reads only files that end with .prom, not ${textfile}`);
    await writeTextfile(textfile, formatPrometheusMetrics(clusters, url, policy, now));
  }
  const hasUnreadable =
    reportUnreadable(
      clusters.flatMap(({ unreadable }) => unreadable),
      report,
    ) !== 0;
  if (clusters.length === 0) report.warn('there is no backup of any cluster');
  const isLate = ({ state, ageMs }: ClusterState): boolean =>
    state === 'ok' && ageMs! > (warnAge ?? Infinity);
  for (const state of clusters) {
    for (const { message, advice } of state.health.problems)
      report.warn(`${state.cluster}: ${message} ${suggestion ?? advice}`);
    if (isLate(state)) report.warn(describeLateBackup(state, maxAge));
  }
  // Monitoring scripts rely on the exit code: problems of etcd itself do not change it, and a failed drill only with --require-drill.
  const causesFailure = ({ code }: HealthProblem): boolean =>
    !code.startsWith('etcd.') && (code !== 'drill.failed' || requireDrill !== undefined);
  const ok =
    clusters.length > 0 &&
    !hasUnreadable &&
    !clusters.some(({ health }) => health.problems.some(causesFailure));
  const toSeconds = (ms: number | undefined): number | null => (ms === undefined ? null : ms / 1000);
  report.answer(
    {
      ok,
      maxAgeSeconds: toSeconds(maxAge),
      maxDrillAgeSeconds: toSeconds(requireDrill),
      maxBehindSeconds: toSeconds(maxLag),
      clusters: clusters.map((state) => clusterDocument(state, isLate(state), now)),
    },
    () => (clusters.length === 0 ? '' : formatClusters(clusters, now)),
  );
  return ok ? 0 : 1;
};

function describeLateBackup(
  { cluster, ageMs, newestProven }: ClusterState,
  maxAge: number | undefined,
): string {
  const soon = maxAge === undefined ? '' : ` It will be too old in ${formatDuration(maxAge - ageMs!)}.`;
  return `${cluster}: The newest verified backup, ${newestProven!.id}, is ${formatDuration(ageMs!)} old.${soon}`;
}

function clusterDocument(
  {
    cluster,
    state,
    health,
    ageMs,
    newest,
    newestProven,
    incomplete,
    endedKeys,
    drillState,
    lastDrill,
    lastCheck,
    changeLog,
    verifiedUpTo,
    bytes,
  }: ClusterState,
  late: boolean,
  now: Date,
) {
  return {
    cluster,
    health,
    state,
    late,
    ageSeconds: ageMs === undefined ? null : Math.round(ageMs / 1000),
    newestProven: newestProven === undefined ? null : { snapshot: newestProven.id, time: newestProven.time },
    incomplete: incomplete.map(({ id, missing }) => ({ snapshot: id, missing: missing.length })),
    endedKeys,
    newest:
      newest === undefined
        ? null
        : {
            snapshot: newest.id,
            time: newest.time,
            proof: newest.proof,
            insteadOf: newest.insteadOf ?? null,
          },
    drillState,
    drill:
      lastDrill === undefined
        ? null
        : {
            snapshot: lastDrill.snapshot,
            time: lastDrill.time,
            passed: lastDrill.passed,
            recoveryMs: lastDrill.recoveryMs ?? null,
          },
    check: lastCheck ?? null,
    followed:
      changeLog === undefined
        ? null
        : {
            revision: changeLog.revision,
            time: changeLog.time.toISOString(),
            ageSeconds: Math.round((now.getTime() - changeLog.time.getTime()) / 1000),
          },
    verifiedUpTo: verifiedUpTo ?? null,
    bytes,
  };
}

function formatChangeLog({ changeLog, verifiedUpTo }: ClusterState, now: Date): string {
  if (changeLog === undefined) return '-';
  const verified =
    verifiedUpTo === undefined ? 'unverified' : `verified up to revision ${formatCount(verifiedUpTo)}`;
  return `revision ${formatCount(changeLog.revision)}, ${formatDuration(Math.max(0, now.getTime() - changeLog.time.getTime()))} ago; ${verified}`;
}

function formatClusters(clusters: readonly ClusterState[], now: Date): string {
  const hasChangeLog = clusters.some(({ changeLog }) => changeLog !== undefined);
  return formatTable(
    [
      { title: 'CLUSTER' },
      { title: 'HEALTH' },
      { title: 'NEWEST VERIFIED' },
      { title: 'TIME' },
      { title: 'AGE', right: true },
      { title: 'STATE' },
      { title: 'NEWEST' },
      { title: 'PROOF' },
      { title: 'LAST DRILL' },
      ...(hasChangeLog ? [{ title: 'CHANGE LOG' }] : []),
    ],
    clusters.map((each) => {
      const { cluster, health, state, ageMs, newest, newestProven, lastDrill } = each;
      return [
        cluster,
        health.status,
        newestProven?.id ?? '-',
        newestProven === undefined ? '-' : formatTime(newestProven.time),
        ageMs === undefined ? '-' : formatDuration(Math.max(0, ageMs)),
        state,
        newest?.id ?? '-',
        newest === undefined ? '-' : PROOF_LABELS[newest.proof],
        lastDrill === undefined
          ? '-'
          : `${lastDrill.passed ? 'passed' : 'failed'} ${formatTime(lastDrill.time)}`,
        ...(hasChangeLog ? [formatChangeLog(each, now)] : []),
      ];
    }),
  );
}
