import { Button } from '@mantine/core';
import { Link } from 'wouter';
import { useBackUp, useSetSchedulePaused } from '../ui/actions.ts';
import { type Cluster, getDefinitionSource } from '../api/clusters.ts';
import { useHasRole } from '../api/session.ts';
import { MassDeletionFinding } from '../deleted/mass-deletion-finding.tsx';
import { clusterPath } from '../ui/cluster-link.tsx';
import { Finding } from '../ui/finding.tsx';
import { formatDuration } from '../ui/format.ts';
import { escapeInvisibleCharacters } from '../ui/printable.ts';
import { RelativeTime } from '../ui/relative-time.tsx';
import { Status } from '../ui/status.tsx';
import { STATES } from './cluster-filters.ts';

/* These components only display the API's verdict on a cluster. The console has no health rules of its own. */

interface ClusterProps {
  readonly cluster: Cluster;
}

export function HealthStatus({ cluster }: ClusterProps) {
  const { tone, title } = STATES[cluster.status.health.status];
  return <Status tone={tone}>{title}</Status>;
}

/** A cluster's recent mass deletion, problems and warnings, each with the action that fits it. */
export function HealthFindings({ cluster }: ClusterProps) {
  const { name, status } = cluster;
  const { health } = status;
  const findings = [
    ...health.problems.map((problem) => ({ ...problem, tone: 'error' as const })),
    ...health.warnings.map((warning) => ({ ...warning, tone: 'warning' as const })),
  ];
  return (
    <>
      {status.massDeletion !== undefined && (
        <MassDeletionFinding cluster={name} deletion={status.massDeletion} />
      )}
      {findings.map(({ code, tone, message, advice }) => (
        <Finding
          key={code + message}
          tone={tone}
          title={TITLES[code] ?? code}
          message={message}
          advice={advice}
        >
          <Remedy cluster={cluster} code={code} />
        </Finding>
      ))}
    </>
  );
}

type Code = Cluster['status']['health']['problems' | 'warnings'][number]['code'];

/** Short headings for the API's problem and warning codes. */
const TITLES: Partial<Record<Code, string>> = {
  'store.unavailable': 'Store unavailable',
  'name.ambiguous': 'Ambiguous cluster name',
  'backup.missing': 'No verified backup',
  'backup.predates-cluster': 'Backups predate this cluster',
  'backup.in-the-future': 'Backup dated in the future',
  'backup.too-old': 'RPO missed',
  'backup.incomplete': 'Backup incomplete',
  'backup.revoked-key': 'Revoked key in use',
  'backup.failed': 'Last backup failed',
  'backup.due': 'RPO at risk',
  'backup.unverified': 'Last backup unverified',
  'etcd.corrupt': 'Hash mismatch',
  'etcd.alarm': 'etcd alarm',
  'change-log.unusable': 'Change log unusable',
  'change-log.mismatch': 'Change log differs from etcd',
  'change-log.lagging': 'Continuous backup is behind',
  'drill.failed': 'Drill failed',
  'drill.overdue': 'Drill overdue',
  'schedule.paused': 'Schedule paused',
};

function Remedy({ cluster, code }: ClusterProps & { readonly code: Code }) {
  const { name, store, status } = cluster;
  const setPaused = useSetSchedulePaused(name);
  const canOperate = useHasRole('operator');
  const backUp = useBackUp(name);
  const link = (href: string, label: string) => (
    <Button component={Link} href={href} size="compact-sm" variant="default">
      {label}
    </Button>
  );
  if (code.startsWith('drill.')) return link(clusterPath(name, 'drills'), 'View drill');
  if (code === 'store.unavailable') return link(`/stores/${store}`, 'View store');
  if (code === 'schedule.paused') {
    // The settings say where a cluster is defined, if it cannot be changed here.
    if (!canOperate || getDefinitionSource(cluster) !== 'api')
      return link(clusterPath(name, 'settings'), 'View settings');
    return (
      <Button
        size="compact-sm"
        variant="default"
        loading={setPaused.isPending}
        onClick={() => setPaused.mutate(false)}
      >
        Resume
      </Button>
    );
  }
  // A backup does not help with these.
  if (code === 'name.ambiguous' || code === 'change-log.lagging') return undefined;
  return (
    <>
      {status.failed !== undefined && link(`/jobs/${status.failed.job}`, 'View job')}
      {canOperate && status.running === undefined && (
        <Button
          size="compact-sm"
          variant="default"
          aria-label={`Back up now: ${escapeInvisibleCharacters(name)}`}
          loading={backUp.isPending}
          onClick={() => backUp.mutate()}
        >
          Back up now
        </Button>
      )}
    </>
  );
}

/** `3 h ago (RPO 4 h)`. */
export function BackupAge({ cluster: { status } }: ClusterProps) {
  const { newestProven, snapshots, rpoSeconds } = status;
  return (
    <>
      {newestProven !== undefined ? (
        <RelativeTime time={newestProven.time} />
      ) : snapshots === undefined ? (
        'unknown'
      ) : (
        'none'
      )}{' '}
      {rpoSeconds !== undefined && <span className="dim nowrap">(RPO {formatDuration(rpoSeconds)})</span>}
    </>
  );
}

export function LastDrill({
  cluster: {
    status: { drill },
  },
}: ClusterProps) {
  if (drill === undefined) return <span className="dim">never</span>;
  return (
    <>
      <Status tone={drill.passed ? 'good' : 'error'}>{drill.passed ? 'passed' : 'failed'}</Status>{' '}
      <span className="dim">
        <RelativeTime time={drill.at} />
      </span>
    </>
  );
}
