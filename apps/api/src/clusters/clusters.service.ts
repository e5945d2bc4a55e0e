import { isDeepStrictEqual } from 'node:util';
import { isKlosetError } from '@etcd-kloset/errors';
import { ClusterSchedule, emitEvent, keys, orRedisError, type RedisHandle } from '@etcd-kloset/jobs/internal';
import {
  BOOT,
  type Boot,
  type ClusterDefinition,
  type ClusterRequest,
  type Configuration,
  type Expected,
  haveDifferentBackupTargets,
  PlatformError,
  type Principal,
  type RegisteredCluster,
  toEditableDefinition,
  maySeeCluster,
  resolveTargetPolicy,
} from '@etcd-kloset/platform';
import { Inject, Injectable } from '@nestjs/common';
import { ApiError } from '../api-error.ts';
import { ClusterAccessService, noSuchClusterError } from '../cluster-access/cluster-access.service.ts';
import { parseLabelFilter } from '../contract/common.ts';
import { type InputOf } from '../contract/route.ts';
import * as routes from '../contract/routes/clusters.ts';
import { type ClusterView } from '../contract/routes/clusters.ts';
import { type ScheduleView } from '../contract/routes/schedules.ts';
import { type Page, type PageRequest, paginate } from '../http/pagination.ts';
import { ReadingsService } from '../store-index/readings.service.ts';
import { StoreIndexService } from '../store-index/store-index.service.ts';
import { REDIS, RedisMonitor } from '../redis/redis-monitor.ts';
import { describeSchedule } from '../schedules/due-times.ts';
import { resetScheduleState } from '../schedules/start-due-backups.ts';
import { IndexRefreshService } from '../store-index/index-refresh.service.ts';
import { ClusterNamesService } from './cluster-names.service.ts';
import { ClusterQuotasService } from './cluster-quotas.service.ts';
import { ClusterViewService } from './cluster-view.service.ts';
import { findDefinitionWarnings } from './definition-warnings.ts';
import { applyMergePatch } from './merge-patch.ts';
import { ClusterEvidenceService } from '../problems/cluster-evidence.service.ts';
import { discardRegistration } from '../problems/cluster-records.ts';
import { AccessLogService } from '../audit/access-log.service.ts';
import { noteAccess, noteUsedBackup } from '../request-access.ts';
import { describeDefinitionChange, findStateChange } from './describe-change.ts';
import { hash } from 'node:crypto';
import { findExpiryTime } from '@etcd-kloset/retention';

/** All replicas see a changed file within this time. */
const RELOAD_SPREAD_MS = 10 * 60_000;

const REFUSALS_OF_DEFINITIONS = [
  'auth.over-quota',
  'cluster.credentials-required',
  'cluster.invalid',
  'store.bad-definition',
];

/** Registers, changes, lists and removes clusters and their schedules. */
@Injectable()
export class ClustersService {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(AccessLogService) private readonly accessLog!: AccessLogService;
  @Inject(REDIS) private readonly redis!: RedisHandle;
  @Inject(RedisMonitor) private readonly redisMonitor!: RedisMonitor;
  @Inject(ClusterAccessService) private readonly clusterAccess!: ClusterAccessService;
  @Inject(ClusterEvidenceService) private readonly evidence!: ClusterEvidenceService;
  @Inject(ReadingsService) private readonly readings!: ReadingsService;
  @Inject(StoreIndexService) private readonly storeIndex!: StoreIndexService;
  @Inject(ClusterNamesService) private readonly names!: ClusterNamesService;
  @Inject(ClusterQuotasService) private readonly quotas!: ClusterQuotasService;
  @Inject(IndexRefreshService) private readonly indexRefresh!: IndexRefreshService;
  @Inject(ClusterViewService) private readonly clusterViews!: ClusterViewService;

  async list(
    caller: Principal,
    query: InputOf<typeof routes.listClusters>['query'],
  ): Promise<Page<ClusterView>> {
    const labelFilter = parseLabelFilter(query.label);
    const active = await this.clusterAccess.listAll();
    const clusters = (query.retired === 'true' ? this.clusterAccess.listRetired() : active).filter(
      ({ store, labels }) =>
        maySeeCluster(caller, labels) &&
        (query.store === undefined || store === query.store) &&
        labelFilter.every(([name, value]) => Object.hasOwn(labels, name) && labels[name] === value),
    );
    const page = paginate(clusters, ({ name }) => name, query);
    await this.indexRefresh.readReportedChanges({ store: query.store });
    return { ...page, items: await this.clusterViews.describeAll(caller, page.items) };
  }

  async read(caller: Principal, name: string): Promise<ClusterView> {
    const cluster = await this.clusterAccess.requireClusterOrLastKnown(caller, name);
    await this.indexRefresh.readChanges({ store: cluster.store, cluster: cluster.name });
    return this.clusterViews.describe(caller, cluster);
  }

  /**
   * Registers a cluster or replaces its definition, and writes it to the store.
   *
   * An API key that is limited to some clusters cannot change a cluster that it does not see, create one that
   * it would not see, or take a name that another team has used. The cluster's secret files resolve in
   * the `secretsFolder` of the key that saved it last.
   *
   * @param expectedVersion `new` if the cluster must not exist, or the version that it must still have
   * @param hostFiles the encrypted host files from a join job
   */
  async save(
    principal: Principal,
    definition: ClusterRequest,
    expected: Expected,
    hostFiles?: string,
  ): Promise<{ readonly view: ClusterView; readonly isNew: boolean }> {
    const { name, store } = definition;
    // A discovered cluster has the version 0, and no definition to replace.
    const expectedVersion = expected === 0 ? 'new' : expected;
    requireVisibleLabels(principal, definition);
    requireUrlSafeName(name);
    if (!this.boot.stores.names.includes(store)) throw noSuchStoreError();
    const existingCluster = await this.redisMonitor.runIfAvailable(() => this.boot.registry.get(name));
    if (
      existingCluster !== undefined &&
      expectedVersion !== 'new' &&
      !maySeeCluster(principal, existingCluster.labels)
    )
      throw noSuchClusterError(name);
    if (existingCluster === undefined && typeof expectedVersion === 'number') {
      throw new ApiError(
        'http.precondition-failed',
        `There is no cluster ${JSON.stringify(name)} to change.`,
        {
          advice: 'Omit If-Match to register it.',
        },
      );
    }
    const isNew = existingCluster === undefined;
    if (isNew) {
      await this.names.requireAvailableTo(principal, name);
      // Discard the schedule and RPO state of any earlier cluster with this name.
      await resetScheduleState(this.redis, name);
    }
    // A BackupTarget that was created again under its old name may declare another etcd.
    if (isNew || haveDifferentBackupTargets(existingCluster.labels, definition.labels ?? {}))
      await this.evidence.recordRegistration(definition);
    // Expecting the version that was checked above detects a concurrent change.
    const { secretsFolder, clusters } = principal;
    const cluster = await this.quotas
      .save(principal, definition, existingCluster, () =>
        this.redisMonitor.runIfAvailable(() =>
          this.boot.registry.save(
            definition,
            expectedVersion ?? existingCluster?.version ?? 'new',
            { secretsFolder, clusters },
            hostFiles,
          ),
        ),
      )
      .catch(async (error: unknown) => {
        // Refused registrations cost no quota, so they must not accumulate in Redis.
        if (isNew && isKlosetError(error) && REFUSALS_OF_DEFINITIONS.includes(error.code))
          await discardRegistration(this.redis, name);
        throw error;
      });
    noteUsedBackup({ cluster: name, store });
    noteAccess({ details: { cluster: describeDefinitionChange(existingCluster, cluster) } });
    await this.#emitChange(
      isNew ? 'cluster.registered' : 'cluster.changed',
      cluster,
      principal.name,
      existingCluster,
    );
    return { view: await this.#describeWithWarnings(principal, cluster), isNew };
  }

  /** Applies a JSON merge patch to a cluster's definition. */
  async patch(
    caller: Principal,
    name: string,
    body: InputOf<typeof routes.patchCluster>['body'],
    expectedVersion: number | undefined,
  ): Promise<ClusterView> {
    const existingCluster = await this.clusterAccess.requireClusterFromStore(caller, name);
    // In `credentials`, null removes a stored value, so the registry must see it.
    const { credentials, ...patch } = body;
    const patched = applyMergePatch(toEditableDefinition(existingCluster), patch) as ClusterRequest;
    // The hosts of the cluster that had the name before must not outlast a handover.
    const isHandedOver = existingCluster.join !== undefined && patched.join?.id !== existingCluster.join.id;
    const patchedDefinition = {
      ...patched,
      ...(isHandedOver && { join: patched.join && { id: patched.join.id } }),
      credentials,
    };
    const definition = withNameFromPath(existingCluster.name, patchedDefinition as ClusterRequest);
    return (await this.save(caller, definition, expectedVersion ?? existingCluster.version)).view;
  }

  /**
   * Retires a cluster, which removes its definition and ends its alerts.
   *
   * @returns when its backups expire, or undefined if they stay
   */
  async remove(
    principal: Principal,
    name: string,
    expectedVersion: number | undefined,
  ): Promise<Date | undefined> {
    const cluster = await this.clusterAccess.requireCluster(principal, name);
    if (cluster.origin !== 'discovered')
      await this.redisMonitor.runIfAvailable(() => this.boot.registry.remove(name, expectedVersion));
    else {
      // The empty definition keeps the labels, and fails if another request has just registered the cluster.
      const { version } = await this.redisMonitor.runIfAvailable(() =>
        this.boot.registry.save(toEditableDefinition(cluster), expectedVersion || 'new'),
      );
      await this.redisMonitor.runIfAvailable(() => this.boot.registry.remove(name, version));
    }
    // The list of retired clusters comes from the store's index, which lacks a cluster that was registered after the last scan.
    await this.storeIndex.rememberCluster(cluster);
    this.readings.markChanged(cluster);
    await this.readings.catchUp([cluster], STORE_SCAN_TIMEOUT_MS);
    await this.#emitChange('cluster.removed', cluster, principal.name);
    const stored = this.readings.get(cluster).reading?.stored;
    return findExpiryTime(
      { expiryStartsAt: stored?.expiryStartsAt ?? new Date() },
      resolveTargetPolicy(this.boot.config, cluster.store, undefined, stored ?? {}),
    );
  }

  async listSchedules(
    caller: Principal,
    query: PageRequest & { readonly cluster?: string | undefined },
  ): Promise<Page<ScheduleView>> {
    const now = new Date();
    const clusters = await this.clusterAccess.listVisible(caller);
    const scheduledClusters = clusters.filter(
      ({ name, schedule }) => schedule !== undefined && name === (query.cluster ?? name),
    );
    const page = paginate(scheduledClusters, ({ name }) => name, query);
    return { ...page, items: page.items.map((cluster) => describeSchedule(cluster, now)!) };
  }

  /**
   * Pauses or resumes a schedule. The state is saved in the cluster's definition, so it survives a loss of
   * Redis.
   */
  async setSchedulePaused(principal: Principal, name: string, paused: boolean): Promise<ScheduleView> {
    const cluster = await this.clusterAccess.requireClusterFromStore(principal, name);
    const { schedule } = cluster;
    if (schedule === undefined) {
      throw new ApiError('schedule.none', `The cluster ${JSON.stringify(name)} has no schedule.`, {
        advice:
          cluster.origin === 'configuration'
            ? 'Add one in the configuration file, or with the --schedule option of npm start.'
            : 'Add a schedule with PUT /v1/clusters/{cluster}.',
      });
    }
    if (schedule.paused === paused) return describeSchedule(cluster, new Date())!;
    const updatedCluster = await this.quotas.save(principal, cluster, cluster, () =>
      this.redisMonitor.runIfAvailable(() =>
        // Keep the secrets folder of the original author, because this caller has not reviewed the rest of the
        // definition.
        this.boot.registry.save(
          toEditableDefinition({ ...cluster, schedule: { ...schedule, paused } }),
          cluster.version,
          cluster,
        ),
      ),
    );
    await this.#emitChange('cluster.changed', updatedCluster, principal.name, cluster);
    return describeSchedule(updatedCluster, new Date())!;
  }

  /** Records and announces the clusters that a reload of the configuration has added, changed or removed. */
  async emitReloadEvents(before: Configuration['clusters'], after: Configuration['clusters']): Promise<void> {
    const actor = 'the configuration file';
    for (const [name, cluster] of Object.entries({ ...before, ...after })) {
      if (isDeepStrictEqual(before[name], after[name]) || !(await this.#claimReload(name, after[name])))
        continue;
      const detail = after[name] === undefined ? 'removed' : describeDefinitionChange(before[name], cluster);
      await this.accessLog.record(
        actor,
        { cluster: name, store: cluster.store },
        { action: 'cluster', detail },
      );
      const type =
        after[name] === undefined
          ? 'cluster.removed'
          : before[name] === undefined
            ? 'cluster.registered'
            : 'cluster.changed';
      await this.#emitChange(type, cluster, actor, before[name]);
    }
  }

  /** Every replica reloads the file, but only the first reports a change. Without Redis, each does. */
  async #claimReload(name: string, definition: object | undefined): Promise<boolean> {
    const { client, prefix } = this.boot.fastRedis;
    const digest = hash('sha256', JSON.stringify(definition ?? null));
    const claim = client.set(
      keys.schedule(prefix, `reloaded/${name}`),
      digest,
      'PX',
      RELOAD_SPREAD_MS,
      'GET',
    );
    return (await orRedisError(claim).catch(() => null)) !== digest;
  }

  /** The change is already stored, so a failure is logged and does not fail the request. */
  async #emitChange(
    type: 'cluster.registered' | 'cluster.changed' | 'cluster.removed',
    cluster: ClusterDefinition,
    requestedBy: string,
    before?: ClusterDefinition,
  ): Promise<void> {
    const { name, store, labels } = cluster;
    const change = findStateChange(before, cluster);
    try {
      await emitEvent(this.redis, type, {
        cluster: name,
        clusterLabels: labels,
        store,
        requestedBy,
        ...(change && { change }),
      });
      // The prune job records the cluster's policy, which `status` reads. It would otherwise wait for up to a day.
      const { ring } = await this.boot.stores.open(store, 'read');
      await new ClusterSchedule(this.redis, store, 'prune').setDelay(ring.getClusterId(name), 0);
    } catch (error) {
      this.boot.log.warn('A cluster was changed, but the event could not be emitted.', {
        cluster: name,
        type,
        error,
      });
    }
  }

  async #describeWithWarnings(caller: Principal, cluster: RegisteredCluster): Promise<ClusterView> {
    const warnings = await findDefinitionWarnings(cluster, this.boot.config.secrets.folder);
    return {
      ...(await this.clusterViews.describe(caller, cluster)),
      ...(warnings.length > 0 && { warnings }),
    };
  }
}

/** Returns the cluster definition from a request body, with the name from the URL. It throws if the body has another name. */
export function withNameFromPath(
  name: string,
  body: Omit<ClusterRequest, 'name'> & { readonly name?: string | undefined },
): ClusterRequest {
  if ((body.name ?? name) === name) return { ...routes.withoutReadOnlyFields(body), name };
  const validationIssues = [{ path: 'name', message: 'differs from the name in the path' }];
  throw new PlatformError('cluster.invalid', 'A cluster cannot be renamed.', { problems: validationIssues });
}

function requireVisibleLabels(
  { clusters: requiredLabels, ...principal }: Principal,
  { labels = {} }: ClusterRequest,
): void {
  if (maySeeCluster({ clusters: requiredLabels, ...principal }, labels)) return;
  const requiredLabelTexts = Object.entries(requiredLabels ?? {}).map(([name, value]) => `${name}=${value}`);
  throw new ApiError(
    'auth.limited',
    `Your key may register clusters with the labels ${requiredLabelTexts.join(', ')} only.`,
    {
      advice: 'Give the cluster these labels, or use an API key that has access to all clusters.',
    },
  );
}

/** Rejects `.` and `..`, which clients and proxies resolve as relative path segments, however they are encoded. */
function requireUrlSafeName(name: string): void {
  if (name !== '.' && name !== '..') return;
  throw invalidDefinitionError('name', 'cannot be "." or "..", because these cannot appear in a URL path');
}

function noSuchStoreError(): PlatformError {
  return invalidDefinitionError('store', 'is not a configured store; see GET /v1/stores');
}

function invalidDefinitionError(path: string, message: string): PlatformError {
  return new PlatformError('cluster.invalid', `The definition is not valid: ${path} ${message}.`, {
    problems: [{ path, message }],
  });
}

/** If a store does not answer within this time, the indexed state is used. */
const STORE_SCAN_TIMEOUT_MS = 5000;
