import { listDeletedKeys, type RestorePointCatalog } from '@etcd-kloset/catalog';
import { toTextOrBase64Field } from '@etcd-kloset/inspect';
import { clusterByName } from '@etcd-kloset/kloset';
import { type ObjectKey, parseObjectKey } from '@etcd-kloset/kubernetes';
import { BOOT, type Boot, type Principal } from '@etcd-kloset/platform';
import {
  type DeletionList,
  type DeletionSearch,
  type History,
  listAlertDeletions,
  listRecentDeletions,
  type Period,
  resolveDeletionIncident,
} from '@etcd-kloset/revert';
import { DAY_MS } from '@etcd-kloset/timing';
import { Inject, Injectable } from '@nestjs/common';
import { LATEST } from '../contract/common.ts';
import { type InputOf } from '../contract/route.ts';
import type * as routes from '../contract/routes/incidents.ts';
import { tooManyReadsError } from '../http/concurrency-limits.ts';
import { SnapshotReaderService } from '../inspection/snapshot-reader.service.ts';
import { ReadLimitsService } from '../snapshots/read-limits.service.ts';
import { RestorePointsService } from '../snapshots/restore-points.service.ts';
import { SnapshotFinderService } from '../snapshots/snapshot-finder.service.ts';
import { resolveNowKeyword } from './incidents.service.ts';
import { createKeyMatcher } from './key-search.ts';

const MAX_DELETED = 10_000;

type Item = routes.DeletedView['items'][number];

/** Lists the Kubernetes objects that `revert` would restore, and the other deleted keys. */
@Injectable()
export class DeletedObjectsService {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(SnapshotFinderService) private readonly finder!: SnapshotFinderService;
  @Inject(RestorePointsService) private readonly restorePoints!: RestorePointsService;
  @Inject(SnapshotReaderService) private readonly reader!: SnapshotReaderService;
  @Inject(ReadLimitsService) private readonly readLimits!: ReadLimitsService;

  /** @throws RevertError `revert.not-stored` for an incident that the backup does not have */
  async search(
    caller: Principal,
    name: string,
    query: InputOf<typeof routes.searchDeleted>['query'],
    signal: AbortSignal,
  ): Promise<routes.DeletedView> {
    const { cluster, store } = await this.finder.find(caller, LATEST, { cluster: name, store: query.store });
    const catalog = await this.restorePoints.readCatalog({ cluster, store });
    const matches = createKeyMatcher(query.search ?? '');
    const withSource = <Result>(
      snapshot: string,
      revision: number | undefined,
      work: (source: History['last']) => Promise<Result>,
    ): Promise<Result> => {
      signal.throwIfAborted();
      return this.reader.withSnapshot(
        caller,
        { snapshot, revision, cluster, store },
        async ({ view, cachedView }) => work({ view, decryptor: await cachedView.loadDecryptor() }),
      );
    };
    const search: DeletionSearch = {
      catalog,
      withSource,
      throttle: async (work) => {
        const { releaseSlot } = await this.readLimits.lookups.take(tooManyReadsError, signal);
        return work().finally(releaseSlot);
      },
      matches,
      limit: MAX_DELETED,
    };
    const alert =
      query.incident === undefined
        ? undefined
        : await this.#resolveAlert(cluster, store, catalog, query.incident);
    const times =
      alert === undefined
        ? {
            since: resolveNowKeyword(query.since) ?? new Date(Date.now() - DAY_MS),
            until: resolveNowKeyword(query.until),
          }
        : { since: alert.start, until: alert.findWriteTime(alert.to) };
    const { deletions, truncated } = await (alert === undefined
      ? listRecentDeletions(times, search)
      : listAlertDeletions(alert, search));
    const objects = toItems(deletions);
    const objectKeys = new Set(deletions.flatMap((deletion) => deletion.objects.map(({ key }) => key)));
    const isInAlert = (key: string): boolean =>
      query.routine || (alert?.deletions?.prefixes?.some((prefix) => key.startsWith(prefix)) ?? true);
    const others = await listDeletedKeys(
      catalog,
      {
        ...times,
        timeline: alert?.ranges[0]!.timeline,
        afterRevision: alert?.from,
        includesObjects: query.routine,
        recreated: query.recreated,
        limit: MAX_DELETED,
        matches: (key, prefixes) => !objectKeys.has(key) && isInAlert(key) && matches(key, prefixes),
      },
      (snapshot, revision, work) => withSource(snapshot, revision, ({ view }) => work(view)),
    );
    const items = [
      ...objects.filter(({ recreated }) => query.recreated || !recreated),
      ...others.items.map(({ entry, snapshot, deletedRevision, deletedAt, isRecreated, prefixes }): Item => ({
        ...toNameFields(entry.latin1Key, parseObjectKey(entry.latin1Key, prefixes)),
        snapshot,
        recreated: isRecreated,
        deletedRevision,
        deletedAt: deletedAt.time.toISOString(),
        timeIsExact: deletedAt.isExact,
      })),
    ].sort((a, b) => b.deletedRevision - a.deletedRevision);
    return {
      cluster,
      store,
      truncated: truncated || others.truncated || items.length > MAX_DELETED,
      recreatedCount: others.recreatedCount + objects.filter(({ recreated }) => recreated).length,
      newestWriteAt: others.newestWriteAt?.toISOString(),
      incidents: deletions.map(({ time, summary }) => ({ time: time.toISOString(), summary })),
      items: items.slice(0, MAX_DELETED),
    };
  }

  async #resolveAlert(
    cluster: string,
    storeName: string,
    catalog: RestorePointCatalog,
    id: string,
  ): Promise<Period> {
    const { store, ring } = await this.boot.stores.open(storeName, 'decrypt');
    const { massDeletion } = this.boot.stores.config(storeName);
    return resolveDeletionIncident(clusterByName(store, ring, cluster), catalog, id, massDeletion);
  }
}

function toNameFields(
  key: string,
  place: ObjectKey | undefined,
): Pick<Item, 'key' | 'keyBase64' | 'group' | 'resource' | 'namespace' | 'name'> {
  const { group, resource, namespace, name } = place ?? {};
  return { ...toTextOrBase64Field('key', key), group, resource, namespace, name };
}

function toItems(deletions: DeletionList['deletions']): Item[] {
  return deletions.flatMap(({ objects }, incident) =>
    objects.map((object) => ({
      ...toNameFields(object.key, object.place),
      incident,
      snapshot: object.snapshot,
      revision: object.revision,
      caveat: object.caveat,
      recreated: object.isRecreated,
      deletedRevision: object.deletedRevision,
      deletedAt: object.deletedAt.toISOString(),
      timeIsExact: object.isTimeExact,
    })),
  );
}
