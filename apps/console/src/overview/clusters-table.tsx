import { useState } from 'react';
import { hasOwnSchedule, hasContinuousBackup, type Cluster, isWaitingForRedis } from '../api/clusters.ts';
import { listClusterProblems, type Problem } from '../api/problems.ts';
import { ClusterProblems, getProblemTone } from '../problems/problem-finding.tsx';
import { summarizeLabels } from '../ui/cluster-labels.ts';
import { ClusterLink } from '../ui/cluster-link.tsx';
import { formatCount, formatDuration } from '../ui/format.ts';
import { escapeInvisibleCharacters } from '../ui/printable.ts';
import { RelativeTime } from '../ui/relative-time.tsx';
import { TONE_COLORS, Status } from '../ui/status.tsx';
import { HealthStatus, BackupAge, LastDrill } from './cluster-health.tsx';

interface ClustersTableProps {
  /** Each group has the value of the label that the clusters are grouped by. */
  readonly groups: readonly (readonly [string, readonly Cluster[]])[];
  readonly problems: readonly Problem[];
  readonly urgentNames: readonly string[];
}

export function ClustersTable({ groups, problems, urgentNames }: ClustersTableProps) {
  return (
    <table className="rows clusters">
      <thead>
        <tr>
          <th>Cluster</th>
          <th>Status</th>
          <th>Last verified backup</th>
          <th>Continuous</th>
          <th>Snapshots, last 24 h</th>
          <th>Last drill</th>
          <th>Next backup</th>
        </tr>
      </thead>
      {groups.map(([groupLabelValue, clusters]) => (
        <tbody key={groupLabelValue}>
          {groups.length > 1 && (
            <tr>
              <th colSpan={7} scope="rowgroup">
                {groupLabelValue === '' ? 'Other clusters' : escapeInvisibleCharacters(groupLabelValue)}{' '}
                <span className="dim">{formatCount(clusters.length)}</span>
              </th>
            </tr>
          )}
          {clusters.map((cluster) => (
            <ClusterRows
              key={cluster.name}
              cluster={cluster}
              problems={listClusterProblems(cluster, problems)}
              isUrgent={urgentNames.includes(cluster.name)}
            />
          ))}
        </tbody>
      ))}
    </table>
  );
}

interface ClusterRowsProps {
  readonly cluster: Cluster;
  readonly problems: readonly Problem[];
  readonly isUrgent: boolean;
}

/** One line for a cluster. Clicking its status opens a second row with the causes and remedies. */
function ClusterRows({ cluster, problems, isUrgent }: ClusterRowsProps) {
  const { name, status } = cluster;
  const { health, followed: changeLogStatus, running: runningJob, nextRun } = status;
  const [isOpen = isUrgent, setOpen] = useState<boolean>();
  const isHealthUndetermined = health.status === 'unknown' || health.status === 'starting';
  const hasDetails = problems.length > 0 || isHealthUndetermined;
  const [firstProblem] = problems;
  // A warning must not hide that the cluster is unhealthy, or that its health is unknown.
  const showsProblemTitleAsStatus =
    firstProblem !== undefined &&
    (health.status === 'unhealthy' ? firstProblem.severity === 'critical' : !isHealthUndetermined);
  return (
    <>
      <tr className={isOpen && hasDetails ? 'has-details' : undefined}>
        <td>
          <strong>
            <ClusterLink name={name} />
          </strong>{' '}
          <span className="dim small">{summarizeLabels(cluster)}</span>
        </td>
        <td>
          {hasDetails ? (
            <button type="button" className="toggle" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
              {showsProblemTitleAsStatus ? (
                <Status tone={getProblemTone(firstProblem)}>{firstProblem.title}</Status>
              ) : (
                <HealthStatus cluster={cluster} />
              )}{' '}
              {problems.length > Number(showsProblemTitleAsStatus) && (
                <span className="dim">+{problems.length - Number(showsProblemTitleAsStatus)}</span>
              )}
            </button>
          ) : (
            <HealthStatus cluster={cluster} />
          )}
        </td>
        <td>
          <BackupAge cluster={cluster} />
        </td>
        <td className="dim">
          {!hasContinuousBackup(cluster)
            ? 'off'
            : changeLogStatus === undefined
              ? 'unknown'
              : `${formatDuration(changeLogStatus.behindSeconds)} behind`}
        </td>
        <td>
          <HourlyBackupBars hours={status.recentHours} />
        </td>
        <td>
          <LastDrill cluster={cluster} />
        </td>
        <td className="dim">
          {runningJob !== undefined ? (
            <Status tone="busy">{runningJob.state === 'running' ? 'running' : 'queued'}</Status>
          ) : cluster.suspended === true ? (
            'suspended'
          ) : cluster.schedule?.paused === true ? (
            'paused'
          ) : hasOwnSchedule(cluster) ? (
            'by the cluster'
          ) : nextRun === undefined ? (
            'not scheduled'
          ) : isWaitingForRedis(cluster) ? (
            'waits for Redis'
          ) : (
            <RelativeTime time={nextRun} />
          )}
        </td>
      </tr>
      {isOpen && hasDetails && (
        <tr>
          <td colSpan={7} className="details">
            <ClusterProblems cluster={cluster} problems={problems} />
          </td>
        </tr>
      )}
    </>
  );
}

const HOUR_COLORS = {
  proven: TONE_COLORS.good,
  stored: TONE_COLORS.busy,
  unproven: TONE_COLORS.warning,
  mismatch: TONE_COLORS.error,
  failed: TONE_COLORS.error,
  none: 'var(--mantine-color-default-border)',
};

/**
 * One bar per hour, oldest first. One SVG path per colour, instead of one element per bar, keeps the page small with
 * hundreds of clusters.
 */
function HourlyBackupBars({
  hours: outcomePerHour = [],
}: {
  readonly hours: Cluster['status']['recentHours'];
}) {
  const successfulHourCount = outcomePerHour.filter((hour) => hour === 'proven' || hour === 'stored').length;
  const label = `${successfulHourCount} of the last ${outcomePerHour.length} hours have a stored snapshot`;
  if (outcomePerHour.length === 0) return <span className="dim">unknown</span>;
  return (
    <svg className="recent-backups" viewBox={`0 0 ${6 * outcomePerHour.length} 16`} role="img">
      <title>{label}</title>
      {[...new Set(outcomePerHour)].map((kind) => (
        <path
          key={kind}
          fill={HOUR_COLORS[kind]}
          d={outcomePerHour
            .map((hour, at) => (hour === kind ? `M${6 * at} 16v-${kind === 'none' ? 6 : 16}h4V16z` : ''))
            .join('')}
        />
      ))}
    </svg>
  );
}
