import { listOutvotedMembers } from '@etcd-kloset/kloset';
import { randomBytes } from 'node:crypto';
import { chmod, rename, rm, writeFile } from 'node:fs/promises';
import {
  type ClusterState,
  hasNoRestoreBlockingProblem,
  listProblemMetricSamples,
  type ProblemList,
  showsCorruptMember,
  type StoreStatus,
} from '@etcd-kloset/health';
import { CliError } from '../cli-error.ts';

/** A metric, and how to read its value for a cluster. A cluster without a value gets no sample. */
interface Metric {
  readonly name: string;
  readonly help: string;
  readonly readClusterValue: (state: ClusterState, list: ProblemList) => number | boolean | undefined;
}

const toUnixSeconds = (time: string | undefined): number | undefined =>
  time === undefined ? undefined : Date.parse(time) / 1000;

/**
 * Metrics that the services also export have the same meaning here, so the same alerts and dashboards work. Ages are frozen when the
 * file is written, whereas timestamps stay correct if the file is no longer updated.
 */
const METRICS: readonly Metric[] = [
  {
    name: 'kloset_cluster_restorable',
    help: '0 when the name of the cluster is ambiguous, or when its newest backups or its change log cannot be restored, 1 otherwise.',
    readClusterValue: ({ newest, cluster }, problemList) =>
      newest && hasNoRestoreBlockingProblem(problemList, cluster),
  },
  {
    name: 'kloset_backup_age_seconds',
    help: 'Seconds since the newest verified or imported snapshot of the cluster was taken.',
    readClusterValue: ({ ageMs }) => ageMs && ageMs / 1000,
  },
  {
    name: 'kloset_backup_timestamp_seconds',
    help: 'When the newest verified or imported snapshot of the cluster was taken, in seconds since 1970.',
    readClusterValue: ({ restorable }) => toUnixSeconds(restorable?.time),
  },
  {
    name: 'kloset_backup_objective_seconds',
    help: 'The age that the newest verified or imported snapshot of the cluster must not exceed.',
    readClusterValue: ({ rpoMs }) => rpoMs && rpoMs / 1000,
  },
  {
    name: 'kloset_backup_objective_met',
    help: '1 when the newest verified or imported snapshot of the cluster is not too old, 0 when it is, or when there is none.',
    readClusterValue: ({ state }) => state === 'ok',
  },
  {
    name: 'kloset_snapshot_mismatch',
    help: '1 when the newest snapshot of the cluster differs from the hash of a member, 0 otherwise.',
    readClusterValue: ({ newest }) =>
      newest && showsCorruptMember({ proof: newest.proof, outvotedMembers: listOutvotedMembers(newest) }),
  },
  {
    name: 'kloset_drill_timestamp_seconds',
    help: 'When the last drill of the cluster ended, in seconds since 1970.',
    readClusterValue: ({ lastDrill }) => toUnixSeconds(lastDrill?.time),
  },
  {
    name: 'kloset_drill_passed',
    help: '1 when the last drill of the cluster passed, 0 when it did not.',
    readClusterValue: ({ lastDrill }) => lastDrill?.passed,
  },
  {
    name: 'kloset_drill_recovery_seconds',
    help: 'How long the last drill took to restore the cluster, from the first request to the store until etcd served.',
    readClusterValue: ({ lastDrill }) => lastDrill?.recoveryMs && lastDrill.recoveryMs / 1000,
  },
  {
    name: 'kloset_check_timestamp_seconds',
    help: 'When the last check of the cluster ended, in seconds since 1970.',
    readClusterValue: ({ lastCheck }) => toUnixSeconds(lastCheck?.time),
  },
  {
    name: 'kloset_check_sound',
    help: '1 when the last check of the cluster found no problem, 0 when it did.',
    readClusterValue: ({ lastCheck }) => lastCheck?.sound,
  },
  {
    name: 'kloset_followed_timestamp_seconds',
    help: 'The time of the newest write that can be restored, in seconds since 1970.',
    readClusterValue: ({ changeLog }) => changeLog && changeLog.time.getTime() / 1000,
  },
  {
    name: 'kloset_cluster_bytes',
    help: 'Bytes of all objects of the cluster in the store.',
    readClusterValue: ({ bytes }) => bytes,
  },
];

/** Returns the status of the store as metrics in the Prometheus text format. */
export function formatPrometheusMetrics({ clusters, problemList }: StoreStatus, store: string): string {
  const linesPerMetric = METRICS.map(({ name, help, readClusterValue: read }) => {
    const sampleLines = clusters.flatMap((state) => {
      const value = read(state, problemList);
      if (value === undefined) return [];
      return [
        `${name}{cluster=${quoteLabelValue(state.cluster)},store=${quoteLabelValue(store)}} ${Number(value)}`,
      ];
    });
    return sampleLines.length === 0 ? [] : [...formatMetricHeader(name, help), ...sampleLines];
  });
  const problemMetricLines = [
    ...formatMetricHeader('kloset_problem', '1 for each open problem.'),
    ...listProblemMetricSamples(problemList).map((labels) => {
      const labelAssignments = Object.entries({ ...labels }).map(
        ([name, value]) => `${name}=${quoteLabelValue(value)}`,
      );
      return `kloset_problem{${labelAssignments.join(',')}} 1`;
    }),
  ];
  const timestampMetricName = 'kloset_status_timestamp_seconds';
  const timestampLines = [
    ...formatMetricHeader(timestampMetricName, 'When these metrics were written, in seconds since 1970.'),
    `${timestampMetricName}{store=${quoteLabelValue(store)}} ${toUnixSeconds(problemList.time)!}`,
  ];
  return [...problemMetricLines, ...linesPerMetric.flat(), ...timestampLines, ''].join('\n');
}

function formatMetricHeader(name: string, help: string): string[] {
  return [`# HELP ${name} ${help}`, `# TYPE ${name} gauge`];
}

function quoteLabelValue(label: string): string {
  return `"${label.replace(/\\/g, '\\\\').replace(/"/g, '\\"').replace(/\n/g, '\\n')}"`;
}

/** Replaces the file atomically and makes it world-readable, because the collector may read it at any time and as another user. */
export async function writeTextfile(file: string, text: string): Promise<void> {
  const temporaryFile = `${file}.${randomBytes(4).toString('hex')}`;
  try {
    await writeFile(temporaryFile, text, { flag: 'wx' });
    await chmod(temporaryFile, 0o644);
    await rename(temporaryFile, file);
  } catch (error) {
    await rm(temporaryFile, { force: true });
    throw new CliError('output.failed', `the file ${file} cannot be written`, {
      advice:
        'Give a file in an existing folder, such as the --collector.textfile.directory of node_exporter.',
      cause: error,
    });
  }
}
