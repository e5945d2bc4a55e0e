import {
  type ClusterView,
  type JobView,
  type RestoreApi,
  type RestorePlanView,
  type TicketRequest,
} from '../../api/kloset-api.ts';

/** The API as a RestoreRun uses it. A backup's job and snapshot are named after its purpose, such as `safety-backup`. */
export class FakeRestoreApi implements RestoreApi {
  readonly plans: object[] = [];
  readonly tickets: (TicketRequest & { readonly snapshot: string })[] = [];
  /** The data that each backup has read, in the order of the requests. */
  readonly backups = new Map<string, string>();
  readonly pins = new Map<string, string>();
  readonly cancelled: string[] = [];
  latest = { snapshot: 'snapshot-1', revision: 100, store: 'main' };
  /** Overrides fields of every restore plan. */
  plan: Partial<RestorePlanView> = {};
  authentication: NonNullable<RestorePlanView['authentication']> = {
    enabled: false,
    live: 'disabled',
    needsBackup: false,
    summary: 'authentication is off',
    warnings: [],
  };
  proof = 'proven';
  hasQuorum = true;
  /** Overrides fields of a backup's job. By default it is committed at once. */
  jobFault: (id: string) => Partial<JobView> | undefined = () => undefined;
  unfinished: string[] = [];
  pinState: 'done' | 'waiting' = 'done';
  ticketLifetimeMs = 15 * 60_000;
  readData = (): string => 'unknown';
  isPaused = (_cluster: string): boolean => true;
  #cluster = '';

  planRestore: RestoreApi['planRestore'] = (snapshot, query) => {
    this.plans.push({ ...query, snapshot });
    return Promise.resolve({
      cluster: query.cluster!,
      store: query.store ?? this.latest.store,
      snapshot: snapshot === 'latest' ? this.latest.snapshot : snapshot,
      revision: query.revision ?? this.latest.revision,
      snapshotTime: '2100-11-24T14:00:00.000Z',
      verification: 'verified',
      bytes: 1,
      warnings: [],
      notes: [],
      labels: {},
      authentication: query.prefix === undefined ? this.authentication : undefined,
      bumpRevision: 1e9 * (1 + Math.floor((query.aboveRevision ?? 0) / 1e9)),
      ...this.plan,
    });
  };

  issueTicket: RestoreApi['issueTicket'] = (snapshot, request) => {
    this.tickets.push({ ...request, snapshot });
    const expiresAt = new Date(Date.now() + this.ticketLifetimeMs).toISOString();
    return Promise.resolve({ ticket: `ticket for ${snapshot}`, expiresAt });
  };

  requestBackup: RestoreApi['requestBackup'] = (cluster, key) => {
    const id = `${/(users|safety|final)-\d+$/.exec(key)?.[1] ?? cluster}-backup`;
    if (id !== `${cluster}-backup`) this.#cluster = cluster;
    this.backups.set(id, this.readData());
    return Promise.resolve({ job: { id } as JobView, joined: false });
  };

  getJob: RestoreApi['getJob'] = (id) => {
    const result = { snapshot: id, revision: 200, proof: this.proof };
    return Promise.resolve({
      cluster: this.#cluster,
      state: 'committed',
      result,
      ...this.jobFault(id),
    } as JobView);
  };

  replaceReportedProblems: RestoreApi['replaceReportedProblems'] = () => Promise.resolve();

  listUnfinishedJobs: RestoreApi['listUnfinishedJobs'] = () =>
    Promise.resolve(this.unfinished.map((id) => ({ id })));

  cancelJob: RestoreApi['cancelJob'] = (id) => Promise.resolve(void this.cancelled.push(id));

  pinSnapshot: RestoreApi['pinSnapshot'] = (snapshot, { until }) => {
    this.pins.set(snapshot, until);
    return Promise.resolve({ state: this.pinState });
  };

  probeCluster: RestoreApi['probeCluster'] = () =>
    Promise.resolve({ reachable: true, quorum: this.hasQuorum, members: [], errors: [] });

  getCluster: RestoreApi['getCluster'] = (name) =>
    Promise.resolve({ schedule: { paused: false }, suspended: this.isPaused(name) } as ClusterView);
}
