import { ApiProblem } from '@etcd-kloset/client';
import { type ClusterRequest, clusterRequestSchema, hasLabels } from '@etcd-kloset/platform';
import { type ClusterProbe, type ClusterView, type JobView, type KlosetApi } from '../api/kloset-api.ts';

const NO_BACKUP: ClusterView['status']['health'] = {
  status: 'unhealthy',
  summary: 'There is no backup.',
  problems: [{ code: 'backup.missing', message: 'There is no backup.', advice: 'Take a backup.' }],
  warnings: [],
};

/** An in-memory fake of the etcd-kloset API. */
export class FakeApi implements KlosetApi {
  readonly registered = new Map<string, ClusterView>();
  /** The credentials and attachments of the last registration, by cluster. */
  readonly secrets = new Map<string, Pick<ClusterRequest, 'credentials' | 'attachments'>>();
  /** The labels of snapshots, by their ids. */
  readonly snapshots = new Map<string, Readonly<Record<string, string>>>();
  /** A log of registrations and removals, in order. */
  readonly writes: string[] = [];
  readonly backups: { cluster: string; key: string }[] = [];
  readonly confirmations: Parameters<KlosetApi['confirmIncidents']>[] = [];
  hasMaintenanceWorker = true;
  readonly jobs = new Map<string, Partial<JobView>>();
  answer: ClusterProbe = { reachable: true, members: [], errors: [] };
  /** If set, backup requests join an existing job that has these fields. */
  joins: Partial<JobView> | undefined;
  isUnavailable = false;

  listClustersWithLabels(labels: Readonly<Record<string, string>>): Promise<ClusterView[]> {
    if (this.isUnavailable) return Promise.reject(new Error('The API is unavailable.'));
    return Promise.resolve([...this.registered.values()].filter((view) => hasLabels(view.labels, labels)));
  }

  putClusterDefinition(name: string, definition: object, version: number | undefined): Promise<ClusterView> {
    const before = this.registered.get(name);
    if (before?.version !== version) return Promise.reject(problem(409, 'cluster.exists'));
    const parsed = clusterRequestSchema.safeParse({ name, ...definition });
    if (!parsed.success) return Promise.reject(problem(422, 'cluster.invalid'));
    const { credentials, attachments, ...plain } = parsed.data;
    this.secrets.set(name, { credentials, attachments });
    const view = {
      ...plain,
      origin: 'store',
      version: (version ?? 0) + 1,
      status: before?.status ?? { objective: 'none', health: NO_BACKUP },
    } as ClusterView;
    this.registered.set(name, view);
    this.writes.push(`${before === undefined ? 'new' : 'changed'} ${name}`);
    return Promise.resolve(view);
  }

  unregisterCluster(name: string): Promise<void> {
    this.registered.delete(name);
    this.writes.push(`gone ${name}`);
    return Promise.resolve();
  }

  probeCluster(): Promise<ClusterProbe> {
    return Promise.resolve(this.answer);
  }

  confirmIncidents(
    ...request: Parameters<KlosetApi['confirmIncidents']>
  ): ReturnType<KlosetApi['confirmIncidents']> {
    if (request[1].incidents.includes('unknown')) return Promise.reject(problem(404, 'problem.not-found'));
    this.confirmations.push(request);
    return Promise.resolve({ state: this.hasMaintenanceWorker ? 'done' : 'waiting' });
  }

  requestBackup(cluster: string, key: string): ReturnType<KlosetApi['requestBackup']> {
    this.backups.push({ cluster, key });
    const id = `job ${this.backups.length}`;
    const job = { id, cluster, state: 'running', ...this.joins } as JobView;
    this.jobs.set(id, job);
    return Promise.resolve({ job, joined: this.joins !== undefined });
  }

  getJob(id: string): Promise<JobView> {
    const found = this.jobs.get(id);
    return found === undefined
      ? Promise.reject(problem(404, 'job.not-found'))
      : Promise.resolve(found as JobView);
  }

  getSnapshotLabels(_cluster: string, snapshot: string): Promise<Readonly<Record<string, string>>> {
    const labels = this.snapshots.get(snapshot);
    return labels === undefined
      ? Promise.reject(problem(404, 'snapshot.not-found'))
      : Promise.resolve(labels);
  }

  requestDrill(): Promise<void> {
    return Promise.resolve();
  }

  getCluster(name: string): Promise<ClusterView> {
    return Promise.resolve(this.registered.get(name)!);
  }
}

function problem(status: number, code: string): ApiProblem {
  return new ApiProblem({ status, headers: new Headers() }, { code, detail: `It is ${code}.` });
}
