import { setTimeout as sleep } from 'node:timers/promises';
import {
  type Answered,
  bodyOf,
  type components,
  createClient,
  itemsOf,
  type KlosetClient,
  ApiProblem,
} from '@etcd-kloset/client';
import { directFetch } from '@etcd-kloset/http';
import { readApiCa } from './read-api-ca.ts';

type Schemas = components['schemas'];
export type ClusterView = Schemas['Cluster'];
export type ClusterProbe = Schemas['ClusterProbe'];
export type JobView = Schemas['Job'];
export type TicketRequest = Schemas['TicketRequest'];
export type ReportedProblem = Schemas['ReportedProblem'];
export type RestorePlanView = Schemas['RestorePlan'];

interface RestorePlanQuery extends Pick<TicketRequest, 'cluster' | 'store' | 'revision' | 'prefix'> {
  readonly time?: string | undefined;
  readonly aboveRevision?: number;
  readonly into?: string | undefined;
  readonly users?: 'current' | 'snapshot' | 'none' | undefined;
  readonly leases?: 'end' | undefined;
}

const PAGE_SIZE = '200';
const TIMEOUT_MS = 60_000;
/** The timeout for planning a restore is long, because planning may replay a long change log. */
const PLAN_TIMEOUT_MS = 600_000;
const LONGEST_WAIT_MS = 60_000;

/** The operations of the public etcd-kloset REST API that the controller uses. */
export interface KlosetApi {
  /** Lists the clusters that have all of these labels. */
  listClustersWithLabels(labels: Readonly<Record<string, string>>): Promise<ClusterView[]>;
  /**
   * @param version the version of the definition to replace, or undefined to require that the cluster is new
   */
  putClusterDefinition(name: string, definition: object, version: number | undefined): Promise<ClusterView>;
  unregisterCluster(name: string, version: number): Promise<void>;
  probeCluster(name: string): Promise<ClusterProbe>;
  /** Requests a backup. `key` is an idempotency key: repeating the request with it returns the same job. */
  requestBackup(
    name: string,
    key: string,
    labels?: Readonly<Record<string, string>>,
  ): Promise<Schemas['AcceptedBackup']>;
  /** Confirms incidents by their ids. It can be repeated. */
  confirmIncidents(name: string, confirmation: Schemas['Confirmation']): Promise<Schemas['KeeperOrder']>;
  getJob(id: string): Promise<JobView>;
  requestDrill(name: string): Promise<void>;
  getCluster(name: string): Promise<ClusterView>;
  getSnapshotLabels(cluster: string, snapshot: string): Promise<Readonly<Record<string, string>>>;
}

/** The operations that a RestoreRun needs. */
export interface RestoreApi extends Pick<
  KlosetApi,
  'requestBackup' | 'getJob' | 'getCluster' | 'probeCluster'
> {
  planRestore(snapshot: string, query: RestorePlanQuery): Promise<RestorePlanView>;
  /** Replaces the open problems that this source has reported. */
  replaceReportedProblems(source: string, items: readonly ReportedProblem[]): Promise<void>;
  listUnfinishedJobs(cluster: string): Promise<readonly Pick<JobView, 'id'>[]>;
  cancelJob(job: string): Promise<void>;
  /** The API queues the pin at once, and then waits for the maintenance worker. */
  pinSnapshot(
    snapshot: string,
    request: { readonly cluster: string; readonly until: string; readonly timeoutMs?: number | undefined },
  ): Promise<Schemas['KeeperOrder']>;
  issueTicket(snapshot: string, request: TicketRequest): Promise<Schemas['Ticket']>;
}

/** API error codes that are temporary, although their HTTP status is 4xx. */
const TEMPORARY_ERROR_CODES: readonly string[] = ['idempotency.under-way', 'auth.unauthenticated'];

/** Whether the API refused a request for good, so that repeating it cannot help. */
export function isPermanentApiError(error: unknown): error is ApiProblem & { readonly code: string } {
  if (!(error instanceof ApiProblem) || error.code === undefined) return false;
  return error.status >= 400 && error.status < 429 && !TEMPORARY_ERROR_CODES.includes(error.code);
}

/** @throws KlosetError `http.unencrypted` */
export function createKlosetApi(url: string, key: string, apiPublicKeyFile?: string): KlosetApi & RestoreApi {
  const send = async (request: Request, timeoutMs = TIMEOUT_MS): Promise<Response> =>
    fetchWithRateLimitRetry(request, timeoutMs, await readApiCa({ apiPublicKeyFile }));
  const client: KlosetClient = createClient({ url, key, fetch: (request) => send(request) });
  const buildClusterParams = (cluster: string) => ({ path: { cluster } });
  return {
    async listClustersWithLabels(labels) {
      const labelSelectors = Object.entries(labels).map(([name, value]) => `${name}=${value}`);
      const clusters: ClusterView[] = [];
      const fetchPage = (cursor?: string): Promise<Answered<Schemas['ClusterPage']>> =>
        client.GET('/v1/clusters', {
          params: { query: { label: labelSelectors, limit: Number(PAGE_SIZE), cursor } },
        });
      // A discovered cluster may still have the labels of its removed definition.
      for await (const clusterView of itemsOf(fetchPage))
        if (clusterView.origin !== 'discovered') clusters.push(clusterView);
      return clusters;
    },
    putClusterDefinition: (name, definition, version) =>
      bodyOf(
        client.PUT('/v1/clusters/{cluster}', {
          params: {
            ...buildClusterParams(name),
            header: version === undefined ? { 'if-none-match': '*' } : { 'if-match': `"${version}"` },
          },
          // The API validates the definition.
          body: definition as Schemas['ClusterChange'],
        }),
      ),
    async unregisterCluster(name, version) {
      const header = { 'if-match': `"${version}"` };
      await bodyOf(
        client.DELETE('/v1/clusters/{cluster}', { params: { ...buildClusterParams(name), header } }),
      );
    },
    probeCluster: (name) =>
      bodyOf(client.POST('/v1/clusters/{cluster}/probe', { params: buildClusterParams(name) })),
    requestBackup: (name, idempotencyKey, labels) =>
      bodyOf(
        client.POST('/v1/clusters/{cluster}/backups', {
          params: { ...buildClusterParams(name), header: { 'idempotency-key': idempotencyKey } },
          body: { ...(labels && { labels: { ...labels } }) },
        }),
      ),
    confirmIncidents: (name, body) =>
      bodyOf(client.POST('/v1/clusters/{cluster}/confirmations', { params: buildClusterParams(name), body })),
    getJob: (job) => bodyOf(client.GET('/v1/jobs/{job}', { params: { path: { job } } })),
    async requestDrill(name) {
      await bodyOf(client.POST('/v1/clusters/{cluster}/drill', { params: buildClusterParams(name) }));
    },
    getCluster: (name) => bodyOf(client.GET('/v1/clusters/{cluster}', { params: buildClusterParams(name) })),
    async getSnapshotLabels(cluster, snapshot) {
      const params = { path: { snapshot }, query: { cluster } };
      return (await bodyOf(client.GET('/v1/snapshots/{snapshot}', { params }))).labels;
    },
    planRestore: (snapshot, query) =>
      bodyOf(
        client.GET('/v1/snapshots/{snapshot}/restore-plan', {
          params: { path: { snapshot }, query },
          fetch: (request) => send(request, PLAN_TIMEOUT_MS),
        }),
      ),
    async replaceReportedProblems(source, items) {
      await bodyOf(
        client.PUT('/v1/problems/reports/{source}', {
          params: { path: { source } },
          body: { items: [...items] },
        }),
      );
    },
    async listUnfinishedJobs(cluster) {
      const { items } = await bodyOf(client.GET('/v1/jobs', { params: { query: { cluster } } }));
      return items.filter(({ state }) => !['committed', 'failed', 'cancelled'].includes(state));
    },
    async cancelJob(job) {
      await bodyOf(client.POST('/v1/jobs/{job}/cancel', { params: { path: { job } } }));
    },
    pinSnapshot: (snapshot, { cluster, until, timeoutMs }) =>
      bodyOf(
        client.POST('/v1/snapshots/{snapshot}/pin', {
          params: { path: { snapshot }, query: { cluster } },
          body: { until },
          fetch: (request) => send(request, timeoutMs),
        }),
      ),
    issueTicket: (snapshot, body) =>
      bodyOf(client.POST('/v1/snapshots/{snapshot}/tickets', { params: { path: { snapshot } }, body })),
  };
}

/**
 * Retries after HTTP 429, honouring Retry-After. Creating many resources at once can exceed the API's rate
 * limit.
 */
async function fetchWithRateLimitRetry(
  request: Request,
  timeoutMs: number,
  caText: string | undefined,
): Promise<Response> {
  for (;;) {
    const response = await directFetch(request.clone(), { signal: AbortSignal.timeout(timeoutMs), caText });
    const retryAfterSeconds = Number(response.headers.get('retry-after'));
    if (response.status !== 429 || !(retryAfterSeconds > 0)) return response;
    await response.body?.cancel();
    await sleep(Math.min(retryAfterSeconds * 1000, LONGEST_WAIT_MS));
  }
}
