import { hostname } from 'node:os';
import { isKlosetError } from '@etcd-kloset/errors';
import { buildInspectCommands } from '@etcd-kloset/inspect';
import { BOOT, type Boot, type OpenedStore, type Principal, hasRole } from '@etcd-kloset/platform';
import {
  type StoreDescription,
  describeStore,
  detectDistribution,
  formatRecoverySheet,
  listRecoveryProcedures,
} from '@etcd-kloset/restore';
import { planRevisionBump, previewRestoreNotices } from '@etcd-kloset/restore-plan';
import { Inject, Injectable } from '@nestjs/common';
import { ClusterAccessService } from '../cluster-access/cluster-access.service.ts';
import { LATEST, decodeQueryBytes } from '../contract/common.ts';
import { type InputOf } from '../contract/route.ts';
import type * as routes from '../contract/routes/recovery.ts';
import {
  type LookCommandsView,
  type RecoveryView,
  type RecoveryStoreView,
  recoverySchema,
} from '../contract/routes/recovery.ts';
import { findServingApi } from '../notifier/command-access.ts';
import { downloadFileName } from '../snapshots/download.service.ts';
import { rejectRevisionWithTime, RestorePointsService } from '../snapshots/restore-points.service.ts';
import { SnapshotFinderService } from '../snapshots/snapshot-finder.service.ts';
import { readSummaryFlaggingRotatedKey } from '../snapshots/snapshot-view.ts';

type InspectionQuery = InputOf<typeof routes.readLookCommands>['query'];

/** Builds the command lines that restore a snapshot or inspect it with the CLI. */
@Injectable()
export class RecoveryService {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(ClusterAccessService) private readonly clusterAccess!: ClusterAccessService;
  @Inject(RestorePointsService) private readonly restorePoints!: RestorePointsService;
  @Inject(SnapshotFinderService) private readonly finder!: SnapshotFinderService;

  async buildRecoveryInstructions(
    caller: Principal,
    snapshot: string,
    query: InputOf<typeof routes.readRecovery>['query'],
  ): Promise<RecoveryView> {
    const { point: restorePoint, time: unresolvedTargetTime } = await this.#findRestorePoint(caller, {
      ...query,
      snapshot,
    });
    const { base: baseSnapshot, revision, newerWrite } = restorePoint;
    const { id, cluster } = baseSnapshot.summary;
    const openedStore = await this.boot.stores.open(restorePoint.store, 'read');
    const baseSnapshotSummary = await readSummaryFlaggingRotatedKey(baseSnapshot.cluster, id);
    const { warnings, notes } = previewRestoreNotices(restorePoint);
    const { description: storeDescription, view: storeView } = await describeStoreForCaller(
      openedStore,
      caller,
      findServingApi(this.boot, restorePoint.store, this.clusterAccess.findOwnStore(cluster)),
    );
    const detectedDistribution = detectDistribution(baseSnapshotSummary);
    const { distribution = detectedDistribution.distribution, host } = query;
    const snapshotIdOrLatest = unresolvedTargetTime === undefined ? id : snapshot;
    const restoredState = { ...baseSnapshotSummary, revision: revision ?? baseSnapshotSummary.revision };
    const { bumpRevision } = await planRevisionBump(
      { cluster: baseSnapshot.cluster, summary: restoredState },
      {},
    );
    const recoveryOptions = {
      file: downloadFileName({ cluster, id }, { revision, prefix: undefined }),
      bumpRevision,
      distribution,
      host,
      reference: snapshotIdOrLatest,
      revision,
      time: unresolvedTargetTime,
      storeName: storeView.name,
    };
    const { hosts, ways: procedures } = await listRecoveryProcedures(
      baseSnapshotSummary,
      storeDescription,
      recoveryOptions,
    );
    const recoveryView = {
      snapshot: id,
      cluster,
      time: baseSnapshotSummary.time,
      revision: restoredState.revision,
      proof: baseSnapshotSummary.proof,
      writtenAt: unresolvedTargetTime === undefined ? restorePoint.time?.toISOString() : undefined,
      newerChanges: newerWrite && { revision: newerWrite.revision, time: newerWrite.time.toISOString() },
      warnings,
      store: storeView,
      distribution,
      certain: query.distribution !== undefined || detectedDistribution.isCertain,
      hosts,
      ways: procedures,
      sheet: formatRecoverySheet(storeDescription, cluster, {
        hosts: hosts.map(({ name }) => name).sort(),
        distribution,
      }),
      remarks: [...listAccessHints(storeView, caller), ...notes],
    };
    return recoverySchema.parse(recoveryView);
  }

  /** Returns the time unresolved if the API lacks the owner key that it needs. The commands then resolve it themselves. */
  async #findRestorePoint(caller: Principal, query: Parameters<RestorePointsService['find']>[1]) {
    try {
      return {
        point: await this.restorePoints.selectForRestore(caller, query, { allowIncomplete: true }),
        time: undefined,
      };
    } catch (error) {
      if (query.time === undefined || !isKlosetError(error) || !error.code.startsWith('key.')) throw error;
      return {
        point: await this.restorePoints.selectForRestore(
          caller,
          { ...query, time: undefined },
          { allowIncomplete: true, ignoresNewerWrites: true },
        ),
        time: query.time,
      };
    }
  }

  async listInspectionCommands(
    caller: Principal,
    snapshot: string,
    request: InspectionQuery,
  ): Promise<LookCommandsView> {
    rejectRevisionWithTime(request.revision, request.time);
    rejectRevisionWithTime(request.beforeRevision, request.beforeTime);
    const query = await this.#startDiffInCurrentTimeline(caller, snapshot, request);
    const baseSnapshotReference =
      query.revision === undefined
        ? snapshot
        : (await this.restorePoints.find(caller, { ...query, snapshot })).snapshot;
    const foundSnapshot = await this.finder.find(caller, baseSnapshotReference, query);
    const { description: storeDescription, view: storeView } = await describeStoreForCaller(
      await this.boot.stores.open(foundSnapshot.store, 'read'),
      caller,
      findServingApi(this.boot, foundSnapshot.store, this.clusterAccess.findOwnStore(foundSnapshot.cluster)),
    );
    const {
      base64,
      before: oldSnapshotReference,
      beforeRevision,
      beforeTime,
      namespace,
      revision,
      time,
    } = query;
    const hasNoComparisonPoint =
      oldSnapshotReference === undefined && beforeRevision === undefined && beforeTime === undefined;
    const snapshotIdOrLatest = revision === undefined ? snapshot : foundSnapshot.id;
    const commands = buildInspectCommands(foundSnapshot, storeDescription, {
      key: decodeQueryBytes(query.key, base64),
      prefix: decodeQueryBytes(query.prefix, base64),
      namespace,
      reference: snapshotIdOrLatest,
      revision,
      time,
      before: hasNoComparisonPoint
        ? undefined
        : {
            id: oldSnapshotReference ?? (beforeTime === undefined ? foundSnapshot.id : LATEST),
            revision: beforeRevision,
            time: beforeTime,
          },
    });
    return { snapshot: foundSnapshot.id, cluster: foundSnapshot.cluster, store: storeView, commands };
  }

  /** A comparison from a time to `latest` starts at the oldest snapshot of the current timeline, if the time precedes it. */
  async #startDiffInCurrentTimeline(
    caller: Principal,
    snapshot: string,
    query: InspectionQuery,
  ): Promise<InspectionQuery> {
    const { before: oldSnapshotReference, beforeTime, revision, time } = query;
    if (
      snapshot !== LATEST ||
      beforeTime === undefined ||
      (oldSnapshotReference ?? revision ?? time) !== undefined
    )
      return query;
    const { cluster, store } = await this.finder.find(caller, LATEST, query);
    const { ranges: restorableRanges } = await this.restorePoints.readCatalog({ cluster, store });
    const oldestSnapshot = restorableRanges.find(({ isCurrentTimeline }) => isCurrentTimeline)?.snapshots[0];
    if (oldestSnapshot === undefined) return query;
    const predatesCurrentTimeline = beforeTime !== 'now' && beforeTime < new Date(oldestSnapshot.time);
    return predatesCurrentTimeline ? { ...query, before: oldestSnapshot.id, beforeTime: undefined } : query;
  }
}

/**
 * Describes a store for the generated commands and for the response. Only operators and administrators see
 * its address.
 *
 * @param api the result of `findServingApi`
 */
export async function describeStoreForCaller(
  { config, store }: OpenedStore,
  caller: Principal,
  api: string | undefined,
): Promise<{ readonly description: StoreDescription; readonly view: RecoveryStoreView }> {
  const { name, kind } = config;
  const storeDescription = await describeStore(store);
  const { id, hasIdentity, address, ownerKeys = [] } = storeDescription;
  if (!hasRole(caller, 'operator'))
    return { description: { id, kind, hasIdentity, address: undefined, api }, view: { name, kind, api } };
  return {
    description: { ...storeDescription, api },
    view: {
      name,
      kind,
      api,
      address,
      keys: [...ownerKeys],
      ...(kind === 'local' && { machine: hostname() }),
    },
  };
}

function listAccessHints(
  { api, address, machine: apiHostname }: RecoveryStoreView,
  caller: Principal,
): string[] {
  if (api !== undefined)
    return [
      'The commands need an API key with the operator role, in `ETCD_KLOSET_API_KEY` or `--api-key-file`.',
    ];
  if (caller.clusters !== undefined)
    return [
      "The platform team runs the `etcd-kloset` commands, with the store's credentials and the owner key.",
    ];
  if (address === undefined)
    return ['Replace STORE with the address of the store. It is shown to API keys with the operator role.'];
  if (apiHostname === undefined) return [];
  return [
    `The store is the folder ${address} on ${apiHostname}, where the API runs. On another machine, use SFTP: sftp://${apiHostname}${address}`,
  ];
}
