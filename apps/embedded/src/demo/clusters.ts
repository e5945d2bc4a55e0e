import { type ConfigurationInput } from '@etcd-kloset/platform';
import { type SimulatedKubernetes } from './simulated-kubernetes.ts';

/** An incident in the demo's history, for the user to investigate. */
interface Incident {
  readonly hoursAgo: number;
  readonly apply: (kubernetes: SimulatedKubernetes) => void;
}

export interface DemoCluster {
  readonly labels: Readonly<Record<string, string>>;
  /** Default: 1. */
  readonly members?: number;
  /** The applications in each namespace. */
  readonly apps: Readonly<Record<string, readonly string[]>>;
  readonly rpo: string;
  /** The schedule is paused. */
  readonly paused?: true;
  /** Backups stopped this many hours ago. By default they never stopped. */
  readonly lastBackupHoursAgo?: number;
  /** The etcd is stopped after the history is created, so that backups fail. */
  readonly stopped?: true;
  /** The archive store lacks the snapshots of the last days. */
  readonly lagsInArchive?: true;
  readonly incidents?: readonly Incident[];
  /** The cluster has continuous backup, and this namespace was deleted a few minutes before the demo started. */
  readonly deletedNamespace?: string;
  /** The probe command of the cluster's drill. By default there is none. */
  readonly probe?: string;
}

/** The minute of each hour at which all clusters are backed up. */
export const MINUTE = 17;

export const CLUSTERS: Readonly<Record<string, DemoCluster>> = {
  'shop-eu': {
    labels: { team: 'shop', region: 'eu-central', stage: 'production' },
    members: 3,
    apps: { shop: ['web', 'cart', 'catalogue', 'prices'], checkout: ['checkout', 'vouchers'] },
    rpo: '2h',
    incidents: [
      { hoursAgo: 30, apply: (kubernetes) => kubernetes.putConfigMap('shop', 'prices', { CURRENCY: 'USD' }) },
      { hoursAgo: 5, apply: (kubernetes) => kubernetes.deleteNamespace('checkout') },
    ],
  },
  'shop-us': {
    labels: { team: 'shop', region: 'us-east', stage: 'production' },
    apps: { shop: ['web', 'cart', 'catalogue', 'prices'], checkout: ['checkout', 'vouchers'] },
    rpo: '2h',
    deletedNamespace: 'checkout',
  },
  payments: {
    labels: { team: 'payments', region: 'eu-central', stage: 'production' },
    apps: { payments: ['ledger', 'gateway', 'fraud'], invoices: ['invoices'] },
    rpo: '4h',
    paused: true,
    lastBackupHoursAgo: 78,
  },
  'payments-staging': {
    labels: { team: 'payments', region: 'eu-central', stage: 'staging' },
    apps: { payments: ['ledger', 'gateway', 'fraud'] },
    rpo: '1d',
    lagsInArchive: true,
    probe: 'echo "no ledger in the namespace payments"; exit 1',
  },
  search: {
    labels: { team: 'search', region: 'eu-west', stage: 'production' },
    apps: { search: ['index', 'query', 'suggest'] },
    rpo: '1d',
    lastBackupHoursAgo: 9,
    stopped: true,
  },
  'machine-learning': {
    labels: { team: 'search', region: 'eu-west', stage: 'production' },
    apps: { training: ['trainer', 'features'], notebooks: ['hub'] },
    rpo: '6h',
    incidents: [11, 10, 9, 8, 7, 6, 5, 4, 3, 2, 1, 0].map((hoursAgo) => ({
      hoursAgo,
      apply: (kubernetes) => kubernetes.emitCrashLoopEvents('training', 'trainer', 60 + 40 * (12 - hoursAgo)),
    })),
  },
  tools: {
    labels: { team: 'platform', region: 'eu-central', stage: 'production' },
    apps: { monitoring: ['grafana', 'alerts'], ci: ['runner', 'registry'] },
    rpo: '6h',
  },
};

/** The retention rules of all stores. */
export const RETENTION: NonNullable<ConfigurationInput['stores']>[string]['retention'] = {
  keepHourly: 12,
  keepDaily: 10,
  keepWeekly: 8,
};
/**
 * The times of the backups, in hours before the newest one. The rules keep most of them, and the next prune
 * removes a few.
 */
export const BACKUP_HOURS: readonly number[] = [
  ...[7, 6, 5, 4, 3, 2].map((weeks) => weeks * 7 * 24),
  ...[11, 10, 9, 8, 7, 6, 5, 4, 3, 2].map((days) => days * 24 + 6),
  ...[30, 28, 26],
  ...Array.from({ length: 12 }, (_, hours) => 11 - hours),
];
