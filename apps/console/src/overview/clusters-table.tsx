import { Button } from '@mantine/core';
import { Link } from 'wouter';
import { type Cluster } from '../api/clusters.ts';
import { useMay } from '../api/session.ts';
import { useBackUp } from '../ui/actions.ts';
import { Ago, useNow } from '../ui/ago.tsx';
import { formatCount, formatDuration } from '../ui/format.ts';
import { Mark, MEANING_COLORS, Shape } from '../ui/mark.tsx';
import { Trouble } from '../ui/trouble.tsx';
import { type Judged, NEEDS, usedUp } from './needs.ts';

interface ClustersTableProps {
  /** With the value of the label that they are grouped by. */
  readonly groups: readonly (readonly [string, readonly Judged[]])[];
}

export function ClustersTable({ groups }: ClustersTableProps) {
  const mayBackUp = useMay('operator');
  return (
    <table className="rows clusters">
      <thead>
        <tr>
          <th>Cluster</th>
          <th>Proven backup</th>
          <th className="mantine-visible-from-sm">Last drill</th>
          <th className="mantine-visible-from-md">Next backup</th>
        </tr>
      </thead>
      {groups.map(([group, judged]) => (
        <tbody key={group}>
          {groups.length > 1 && (
            <tr>
              <th colSpan={4} scope="rowgroup">
                {group === '' ? 'Without it' : group}{' '}
                <span className="dim">{formatCount(judged.length)}</span>
              </th>
            </tr>
          )}
          {judged.map(({ cluster, needs }) => (
            <ClusterRow key={cluster.name} cluster={cluster} needs={needs} mayBackUp={mayBackUp} />
          ))}
        </tbody>
      ))}
    </table>
  );
}

interface ClusterRowProps extends Judged {
  readonly mayBackUp: boolean;
}

function ClusterRow({ cluster, needs, mayBackUp }: ClusterRowProps) {
  const { name, labels, status } = cluster;
  const row = (
    <tr className={needs.length > 0 ? 'goes-on' : undefined}>
      <td className="cluster long">
        <Shape meaning={needs[0] === undefined ? 'good' : NEEDS[needs[0].what].meaning} />
        <Link href={`/clusters/${encodeURIComponent(name)}`} className="link">
          {name}
        </Link>{' '}
        <span className="dim small mantine-visible-from-lg">{Object.values(labels).join(' · ')}</span>
      </td>
      <td>
        <BackupAge cluster={cluster} />
      </td>
      <td className="mantine-visible-from-sm">
        <LastDrill drill={status.drill} />
      </td>
      <td className="mantine-visible-from-md">
        <NextBackup status={status} />
      </td>
    </tr>
  );
  if (needs.length === 0) return row;
  return (
    <>
      {row}
      <tr>
        {/* Those two columns are there on a phone too. */}
        <td colSpan={2} className="needs long">
          {needs.map((need) => (
            <Trouble key={need.what} {...NEEDS[need.what]} why={need.why} advice={need.advice} />
          ))}{' '}
          {mayBackUp && status.running === undefined && needs[0]!.what !== 'unknown' && (
            <BackUp cluster={name} />
          )}
        </td>
      </tr>
    </>
  );
}

/** How old it is, and how much of the objective that has used up. */
function BackupAge({ cluster }: { readonly cluster: Cluster }) {
  const share = usedUp(cluster, useNow());
  const { objectiveSeconds, status } = cluster;
  const meaning = status.objective === 'missed' ? 'bad' : status.atRisk === true ? 'soon' : 'none';
  return (
    <>
      <ProvenAgo status={status} />{' '}
      {objectiveSeconds !== undefined && (
        <span className="dim whole">of {formatDuration(objectiveSeconds)}</span>
      )}
      {status.followed !== undefined && (
        <div className="dim small">
          all written up to <Ago time={status.followed.until} />
        </div>
      )}
      {share !== undefined && (
        <div className="share">
          <div style={{ width: `${Math.min(100 * share, 100)}%`, background: MEANING_COLORS[meaning] }} />
        </div>
      )}
    </>
  );
}

export function ProvenAgo({ status: { newestProven, snapshots } }: Pick<Cluster, 'status'>) {
  if (newestProven !== undefined) return <Ago time={newestProven.time} />;
  return snapshots === undefined ? 'not known' : 'none';
}

function LastDrill({ drill }: Pick<Cluster['status'], 'drill'>) {
  if (drill === undefined) return <span className="dim">never</span>;
  return (
    <>
      <Mark meaning={drill.passed ? 'good' : 'bad'}>{drill.passed ? 'passed' : 'failed'}</Mark>{' '}
      <span className="dim">
        <Ago time={drill.at} />
      </span>
    </>
  );
}

function NextBackup({ status: { running, nextRun } }: Pick<Cluster, 'status'>) {
  if (running !== undefined) {
    return <Mark meaning="busy">{running.state === 'running' ? 'running now' : running.state}</Mark>;
  }
  return <span className="dim">{nextRun === undefined ? 'not planned' : <Ago time={nextRun} />}</span>;
}

function BackUp({ cluster }: { readonly cluster: string }) {
  const backUp = useBackUp(cluster);
  return (
    <Button
      size="compact-xs"
      variant="default"
      aria-label={`Back up now: ${cluster}`}
      loading={backUp.isPending}
      onClick={() => backUp.mutate()}
    >
      Back up now
    </Button>
  );
}
