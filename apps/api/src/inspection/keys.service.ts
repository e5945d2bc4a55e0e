import {
  type KeyEntry,
  type KeyEvent,
  type KeyView,
  type ListingItem,
  formatKey,
  toKeyDocument,
  readKeyHistory,
  decodeLatin1,
  listFolder,
  listNamespaces,
  toListingItemDocument,
} from '@etcd-kloset/inspect';
import { clusterByName, listSnapshots } from '@etcd-kloset/kloset';
import { BOOT, type Boot, type Principal } from '@etcd-kloset/platform';
import { Inject, Injectable } from '@nestjs/common';
import { type Response } from 'express';
import * as z from 'zod';
import { decodeQueryBytes, snapshotId } from '../contract/common.ts';
import { type InputOf } from '../contract/route.ts';
import type * as routes from '../contract/routes/inspection.ts';
import { type KeyHistoryView } from '../contract/routes/inspection.ts';
import { tooManyReadsError } from '../http/concurrency-limits.ts';
import { type Page, decodeCursor, encodeCursor, paginate } from '../http/pagination.ts';
import { ReadLimitsService } from '../snapshots/read-limits.service.ts';
import { RestorePointsService } from '../snapshots/restore-points.service.ts';
import { SnapshotFinderService, type SnapshotScope } from '../snapshots/snapshot-finder.service.ts';
import { toValueFields } from './decode-value.ts';
import { readKeyPage, pinToCursor, decodeKeyCursor } from './key-pages.ts';
import { isVisibleTo } from './key-view-cache.ts';
import {
  type OpenedView,
  SnapshotReaderService,
  noSuchKeyError,
  findKeyVersions,
} from './snapshot-reader.service.ts';

/** The cursor of a version list: the snapshot, an offset, and the revision if the list includes the change log. */
const versionPosition = z.tuple([snapshotId, z.int().nonnegative(), z.int().nonnegative().nullish()]);

interface HistoryQuery extends SnapshotScope {
  readonly snapshot: string;
  readonly key: string;
  readonly base64: boolean;
}

const MAX_HISTORY_ITEMS = 1000;

/** Lists and reads the keys in a snapshot. */
@Injectable()
export class KeysService {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(ReadLimitsService) private readonly readLimits!: ReadLimitsService;
  @Inject(SnapshotFinderService) private readonly finder!: SnapshotFinderService;
  @Inject(RestorePointsService) private readonly restorePoints!: RestorePointsService;
  @Inject(SnapshotReaderService) private readonly reader!: SnapshotReaderService;

  /** A page of the keys below a prefix, by level or recursively. */
  async list(
    caller: Principal,
    reference: string,
    query: InputOf<typeof routes.listSnapshotLevels>['query'],
    response: Response,
  ): Promise<object> {
    const { limit, recursive, contains: keySubstring } = query;
    const cursorPosition = decodeKeyCursor(query.cursor);
    const pinnedQuery = pinToCursor({ ...query, snapshot: reference }, cursorPosition);
    const resolvedQuery = await this.restorePoints.resolveQueryAndSetHeader(caller, pinnedQuery, response);
    return this.reader.withSnapshot(caller, resolvedQuery, async (openedView) => {
      const { cachedView, foundSnapshot } = openedView;
      const view = keySubstring === undefined ? openedView.view : filterByText(openedView.view, keySubstring);
      const prefix = decodeQueryBytes(query.prefix, query.base64);
      const listCacheScope = JSON.stringify([caller.name, recursive, keySubstring]);
      const pageRequest = {
        snapshot: foundSnapshot.id,
        revision: resolvedQuery.revision,
        limit,
        position: cursorPosition,
        prefix,
        name: listCacheScope,
      };
      const { items, ...nextCursorFields } = recursive
        ? mapPage(
            await readKeyPage<KeyEntry>(cachedView.lists, {
              ...pageRequest,
              startListing: (range) => view.entries(range),
            }),
            toKeyDocument,
          )
        : mapPage(
            await readKeyPage<ListingItem>(cachedView.lists, {
              ...pageRequest,
              getParentPathLength,
              startListing: (range) => listFolder(view, range),
            }),
            toListingItemDocument,
          );
      const { revision, compactRevision } = view;
      return {
        ...toSnapshotLocationFields(openedView),
        revision,
        compactRevision,
        items,
        ...nextCursorFields,
      };
    });
  }

  async listNamespaces(
    caller: Principal,
    snapshot: string,
    query: InputOf<typeof routes.listSnapshotNamespaces>['query'],
    response: Response,
  ): Promise<object> {
    const resolvedQuery = await this.restorePoints.resolveQueryAndSetHeader(
      caller,
      { ...query, snapshot },
      response,
    );
    return this.reader.withSnapshot(caller, resolvedQuery, async (openedView) => ({
      ...toSnapshotLocationFields(openedView),
      ...paginate(await listNamespaces(openedView.view), ({ namespace }) => namespace, query),
    }));
  }

  /** A page of a key's versions within one snapshot. For `latest`, it includes the change log after that snapshot. */
  async listVersions(
    caller: Principal,
    reference: string,
    query: InputOf<typeof routes.listKeyVersions>['query'],
    response: Response,
  ): Promise<object> {
    const [snapshot, startIndex, revision] = decodeCursor(query.cursor, versionPosition) ?? [reference, 0];
    const pinnedQuery = { ...query, snapshot, revision: revision ?? undefined };
    const resolvedQuery = await this.restorePoints.resolveQueryAndSetHeader(caller, pinnedQuery, response);
    return this.reader.withSnapshot(caller, resolvedQuery, async (openedView) => {
      const versions = await findKeyVersions(
        openedView.view,
        query,
        openedView.cachedView.listCustomResources,
      );
      const endIndex = startIndex + query.limit;
      return {
        ...toSnapshotLocationFields(openedView),
        items: versions.slice(startIndex, endIndex).map(toKeyDocument),
        ...(endIndex < versions.length && {
          next: encodeCursor([openedView.foundSnapshot.id, endIndex, resolvedQuery.revision ?? null]),
        }),
      };
    });
  }

  /** The value of one key, decoded if it is a Kubernetes object. */
  async readValue(
    caller: Principal,
    reference: string,
    query: InputOf<typeof routes.readKeyValue>['query'],
    response: Response,
  ): Promise<object> {
    const resolvedQuery = await this.restorePoints.resolveQueryAndSetHeader(
      caller,
      { ...query, snapshot: reference },
      response,
    );
    return this.reader.withAuditedValue(caller, resolvedQuery, (openedView, entry, value) => ({
      ...toSnapshotLocationFields(openedView),
      ...toKeyDocument(entry),
      ...toValueFields(value, query),
    }));
  }

  /**
   * The changes of a key across all snapshots and the change log of its cluster. @throws ApiError
   * `look.no-such-key`
   */
  async readHistory(
    caller: Principal,
    { snapshot, key, base64, ...scope }: HistoryQuery,
    signal: AbortSignal,
  ): Promise<KeyHistoryView> {
    const foundSnapshot = await this.finder.find(caller, snapshot, scope);
    const { store, ring } = await this.boot.stores.open(foundSnapshot.store, 'decrypt');
    const cluster = clusterByName(store, ring, foundSnapshot.cluster);
    const keyBytes = decodeQueryBytes(key, base64)!;
    const { releaseSlot } = await this.readLimits.exports.take(tooManyReadsError, signal);
    try {
      const { snapshots } = await listSnapshots([cluster]);
      const summaries = snapshots.map(({ summary }) => summary);
      const isKeyVisible = isVisibleTo(caller, decodeLatin1(keyBytes));
      const [oldestSnapshot] = summaries;
      const canReadKeyHistory = isKeyVisible && oldestSnapshot !== undefined;
      const { events: keyChanges, omissions } = canReadKeyHistory
        ? await readKeyHistory({ cluster, summaries, signal }, keyBytes)
        : { events: [], omissions: [] };
      if (keyChanges.length === 0)
        throw noSuchKeyError(formatKey(decodeLatin1(keyBytes)), `any snapshot of ${foundSnapshot.cluster}`);
      const items = keyChanges.slice(-MAX_HISTORY_ITEMS).reverse().map(toHistoryItem);
      return {
        snapshot: foundSnapshot.id,
        cluster: foundSnapshot.cluster,
        store: foundSnapshot.store,
        items,
        ...(omissions.length > 0 && { omissions: [...omissions] }),
      };
    } finally {
      releaseSlot();
    }
  }
}

/** Filters a view to the keys that contain a text, ignoring case. */
function filterByText(view: KeyView, text: string): KeyView {
  const searchText = lowercaseAscii(decodeLatin1(Buffer.from(text)));
  return {
    ...view,
    async *entries(range) {
      for await (const entryBlock of view.entries(range))
        yield entryBlock.filter((entry) => lowercaseAscii(entry.latin1Key).includes(searchText));
    },
  };
}

/** Lowercases ASCII only, because other characters are raw bytes here. */
function lowercaseAscii(latin1: string): string {
  return latin1.replaceAll(/[A-Z]+/g, (letters) => letters.toLowerCase());
}

function toSnapshotLocationFields({ foundSnapshot: { id, cluster, store } }: OpenedView): object {
  return { snapshot: id, cluster, store };
}

function mapPage<Item>({ items, ...rest }: Page<Item>, documentOf: (item: Item) => object): Page<object> {
  return { items: items.map(documentOf), ...rest };
}

/** The length of the parent path of a key or level. A leading slash does not count as a level. */
function getParentPathLength({ latin1Key, entry }: ListingItem): number {
  const slashIndex = latin1Key.lastIndexOf('/', latin1Key.length - (entry === undefined ? 2 : 1));
  return slashIndex <= 0 ? 0 : slashIndex + 1;
}

function toHistoryItem({
  entry,
  after: snapshotBeforeChange,
  until: snapshotAfterChange,
  written: writtenAt,
  from: replayBaseSnapshot,
  isBack: isReinstated,
}: KeyEvent): KeyHistoryView['items'][number] {
  const isDeleted = entry?.isDeleted !== false;
  return {
    snapshot: (replayBaseSnapshot ?? snapshotAfterChange).id,
    time: writtenAt?.toISOString() ?? snapshotAfterChange.time,
    ...(snapshotBeforeChange !== undefined && { after: snapshotBeforeChange.time }),
    ...(entry !== undefined && { revision: entry.modRevision }),
    ...(isDeleted ? { deleted: true } : { size: entry.valueSize }),
    ...(isReinstated && { back: true }),
  };
}
