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

/** A healthy fleet with one open incident, the deleted namespace of shop-us. */
const CLUSTERS: Readonly<Record<string, DemoCluster>> = {
  'shop-eu': {
    labels: { team: 'shop', region: 'eu' },
    members: 3,
    apps: { shop: ['web', 'cart', 'catalogue', 'prices'], checkout: ['checkout', 'vouchers'] },
    rpo: '2h',
    incidents: [
      { hoursAgo: 30, apply: (kubernetes) => kubernetes.putConfigMap('shop', 'prices', { CURRENCY: 'USD' }) },
      { hoursAgo: 30, apply: (kubernetes) => kubernetes.deleteNamespace('checkout') },
    ],
  },
  'shop-us': {
    labels: { team: 'shop', region: 'us' },
    apps: { shop: ['web', 'cart', 'catalogue', 'prices'], checkout: ['checkout', 'vouchers'] },
    rpo: '2h',
    deletedNamespace: 'checkout',
  },
  payments: {
    labels: { team: 'billing', region: 'eu' },
    apps: { payments: ['ledger', 'gateway', 'fraud'], invoices: ['invoices'] },
    rpo: '4h',
  },
  'payments-staging': {
    labels: { team: 'billing', region: 'eu' },
    apps: { payments: ['ledger', 'gateway', 'fraud'] },
    rpo: '1d',
  },
  search: {
    labels: { team: 'data', region: 'us' },
    apps: { search: ['index', 'query', 'suggest'] },
    rpo: '1d',
  },
  'machine-learning': {
    labels: { team: 'data', region: 'eu' },
    apps: { training: ['trainer', 'features'], notebooks: ['hub'] },
    rpo: '6h',
    incidents: [11, 10, 9, 8, 7, 6, 5, 4, 3, 2, 1, 0].map((hoursAgo) => ({
      hoursAgo,
      apply: (kubernetes) => kubernetes.emitCrashLoopEvents('training', 'trainer', 60 + 40 * (12 - hoursAgo)),
    })),
  },
  tools: {
    labels: { team: 'platform', region: 'eu' },
    apps: { monitoring: ['grafana', 'alerts'], ci: ['runner', 'registry'] },
    rpo: '6h',
  },
};

/** The console's tests need broken clusters as well. */
const FAULTS: Readonly<Record<string, Partial<DemoCluster>>> = {
  payments: { paused: true, lastBackupHoursAgo: 78 },
  'payments-staging': { lagsInArchive: true, probe: 'echo "no ledger in the namespace payments"; exit 1' },
  search: { lastBackupHoursAgo: 9, stopped: true },
};

export type DemoFleet = readonly (readonly [name: string, cluster: DemoCluster])[];

export function listDemoClusters(hasFaults: boolean): DemoFleet {
  return Object.entries(CLUSTERS).map(([name, cluster]) => [
    name,
    { ...cluster, ...(hasFaults && FAULTS[name]) },
  ]);
}

/** The retention rules of all stores. */
export const RETENTION: NonNullable<ConfigurationInput['stores']>[string]['retention'] = {
  keepHourly: 24,
  keepDaily: 5,
  keepWeekly: 5,
};
/**
 * The times of the backups, in hours before the newest one. The rules keep most of them, and the next prune
 * removes a few.
 */
export const BACKUP_HOURS: readonly number[] = [
  ...[31, 21, 14, 7, 4, 3, 2, 1].map((days) => days * 24 + 6),
  ...Array.from({ length: 24 }, (_, hours) => 23 - hours),
];
