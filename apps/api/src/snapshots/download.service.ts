import { requireUncontradictedReplay } from '@etcd-kloset/catalog';
import { formatKey, decodeLatin1, narrowToPrefix } from '@etcd-kloset/inspect';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { BOOT, type Boot, type Principal } from '@etcd-kloset/platform';
import {
  type SnapshotStream,
  type StreamOptions,
  buildGenericEtcdutlCommand,
  newClusterToken,
  openSnapshot,
  streamThroughSpool,
  streamSnapshot,
  verifyAndPrepareRowsAndLeases,
} from '@etcd-kloset/restore';
import { planRevisionBump, withStateBeforePoint } from '@etcd-kloset/restore-plan';
import { Inject, Injectable } from '@nestjs/common';
import { type Request, type Response } from 'express';
import type * as z from 'zod';
import { ApiError } from '../api-error.ts';
import { LATEST, decodeQueryBytes } from '../contract/common.ts';
import { type InputOf } from '../contract/route.ts';
import type * as routes from '../contract/routes/snapshots.ts';
import { type FoundSnapshot, type keysPage } from '../contract/routes/snapshots.ts';
import { type Slot } from '../http/concurrency-limits.ts';
import { createCloseSignal, streamBodyAndEnd } from '../http/stream-response.ts';
import { createKeyCountCache, paginateKeyCounts } from './key-counts.ts';
import { ReadLimitsService } from './read-limits.service.ts';
import { RestorePointsService } from './restore-points.service.ts';
import { SnapshotFinderService, requireThawed } from './snapshot-finder.service.ts';
import { noteAccess } from '../request-access.ts';

/** Operations that decrypt a whole snapshot: downloading it and counting its keys. */
@Injectable()
export class DownloadService {
  @Inject(BOOT) private readonly boot!: Boot;

  @Inject(ReadLimitsService) private readonly readLimits!: ReadLimitsService;
  @Inject(SnapshotFinderService) private readonly finder!: SnapshotFinderService;
  @Inject(RestorePointsService) private readonly restorePoints!: RestorePointsService;

  readonly #keyCounts = createKeyCountCache();

  /** Sends the snapshot as a file that `etcdutl snapshot restore` accepts. */
  async sendSnapshotFile(
    caller: Principal,
    snapshot: string,
    query: InputOf<typeof routes.downloadSnapshot>['query'] &
      Pick<SendSnapshotOptions, 'transform' | 'isLatest'>,
    request: Request,
    response: Response,
  ): Promise<void> {
    const resolvedQuery = await this.restorePoints.resolveQueryAndSetHeader(
      caller,
      { ...query, snapshot },
      response,
    );
    const foundSnapshot = await this.finder.find(caller, resolvedQuery.snapshot, resolvedQuery);
    const disconnectSignal = createCloseSignal(response);
    const downloadSlot = await this.readLimits.downloads
      .take(tooManyDownloadsError, disconnectSignal)
      .catch((error: unknown) => {
        if (!disconnectSignal.aborted) throw error;
      });
    // The client has disconnected.
    if (downloadSlot === undefined) return;
    try {
      await requireThawed(this.boot, foundSnapshot);
      const prefix = decodeQueryBytes(query.prefix, query.base64);
      await this.#sendFile(
        foundSnapshot,
        { isLatest: snapshot === LATEST, ...resolvedQuery, prefix, downloadSlot, disconnectSignal },
        request,
        response,
      );
    } finally {
      downloadSlot.releaseSlot();
    }
  }

  /** A page of the key counts by prefix. */
  async countKeys(
    caller: Principal,
    snapshot: string,
    query: InputOf<typeof routes.countSnapshotKeys>['query'],
  ): Promise<z.infer<typeof keysPage>> {
    const foundSnapshot = await this.finder.find(caller, snapshot, query);
    const { id, cluster, store } = foundSnapshot;
    const keyCountsByPrefix = await this.#keyCounts.getOrCompute(`${store}/${id}`, async (count) => {
      const { releaseSlot } = await this.readLimits.downloads.take(tooManyDownloadsError);
      try {
        await requireThawed(this.boot, foundSnapshot);
        const openedStore = await this.boot.stores.open(store, 'decrypt');
        return await count(await openSnapshot(openedStore.store, openedStore.ring, id, cluster));
      } finally {
        releaseSlot();
      }
    });
    return paginateKeyCounts({ snapshot: id, cluster }, keyCountsByPrefix, query);
  }

  /**
   * Streams the restored database file. If the snapshot is corrupt, the connection is closed before the
   * trailing hash, so `etcdutl` rejects the file.
   *
   * A slow client does not block others: when another request waits, the rest of the file is spooled to disk.
   */
  async #sendFile(
    view: FoundSnapshot,
    {
      downloadSlot,
      disconnectSignal: signal,
      prefix,
      revision,
      bumpRevision,
      transform,
      isLatest,
    }: SendSnapshotOptions,
    request: Request,
    response: Response,
  ): Promise<void> {
    const { config, stores } = this.boot;
    const { store, ring } = await stores.open(view.store, 'decrypt');
    let snapshotStream: Awaited<ReturnType<typeof streamSnapshot>>;
    try {
      const transformSnapshot = async (snapshot: OpenedSnapshot): Promise<OpenedSnapshot> => {
        const state = await withStateBeforePoint(
          prefix === undefined ? snapshot : await narrowToPrefix(snapshot, prefix, signal),
          revision,
        );
        const { snapshot: preparedState, verification } = await verifyAndPrepareRowsAndLeases(state, signal);
        if (isLatest === true) requireUncontradictedReplay(state, verification);
        response.set('X-Kloset-Verification', verification.status);
        return prefix === undefined && transform !== undefined ? transform(preparedState) : preparedState;
      };
      const options = { revision, bumpRevision, partOf: transformSnapshot };
      snapshotStream = await streamSnapshot(store, ring, view.id, view.cluster, signal, options);
    } catch (error) {
      if (signal.aborted) return;
      throw error;
    }
    const fileName = downloadFileName(view, { revision, prefix });
    try {
      response.status(200).set({
        'Content-Type': 'application/octet-stream',
        'Content-Length': String(snapshotStream.size),
        'Content-Disposition': `attachment; filename="${fileName}"`,
        'X-Kloset-Status-Hash': snapshotStream.statusHash.toString(16),
        'X-Kloset-Restore-Command': encodeHeaderValue(
          await buildRestoreCommand(snapshotStream, fileName, bumpRevision, signal),
        ),
      });
      if (request.method === 'HEAD') response.end();
      else {
        noteAccess({ revision, ...(prefix && { details: { download: 'one prefix' } }) });
        const spooledBodyChunks = streamThroughSpool(snapshotStream, {
          folder: config.limits.spoolFolder,
          releaseRequest: downloadSlot.releaseRequest,
          reserveDiskSpace: (bytes) => this.readLimits.spool.reserve(downloadSlot.callerName, bytes),
          onSpooled: () =>
            void snapshotStream.close().then(downloadSlot.releaseSlot, downloadSlot.releaseSlot),
        });
        await streamBodyAndEnd(response, spooledBodyChunks);
      }
    } catch (error) {
      // The client has disconnected.
      if (!signal.aborted) throw error;
    } finally {
      await snapshotStream.close();
    }
  }
}

export function tooManyDownloadsError(): ApiError {
  return new ApiError('download.too-many', 'Too many snapshots are being decrypted at the same time.', {
    advice: 'Try again when another download has finished.',
    retryAfterSeconds: 10,
    retryable: true,
  });
}

interface SendSnapshotOptions extends Omit<StreamOptions, 'partOf'> {
  /** Restricts the file to keys with this prefix. */
  readonly prefix: Uint8Array | undefined;
  /** Changes a snapshot that is sent without a prefix. It gets a result of `verifyAndPrepareRowsAndLeases`. */
  readonly transform?: StreamOptions['partOf'];
  /** Whether the restore point was requested as `latest`, so that nobody has accepted doubtful data. */
  readonly isLatest?: boolean | undefined;
  /** The download slot. It is released as soon as the rest of the file is spooled to disk. */
  readonly downloadSlot: Slot;
  /** Aborted when the client disconnects. */
  readonly disconnectSignal: AbortSignal;
}

/** The `etcdutl` command for the file. If the caller chose a revision bump, even 0, the command adds none. */
async function buildRestoreCommand(
  snapshot: SnapshotStream,
  fileName: string,
  bumpAppliedToFile: number | undefined,
  signal: AbortSignal,
): Promise<string> {
  const clusterToken = newClusterToken(snapshot.summary.id);
  const bumpRevision =
    bumpAppliedToFile === undefined ? (await planRevisionBump(snapshot, {}, signal)).bumpRevision : 0;
  return buildGenericEtcdutlCommand(snapshot, { file: fileName, token: clusterToken, bumpRevision }).command;
}

/** Node writes headers as Latin-1. This makes non-ASCII member names arrive as UTF-8. */
function encodeHeaderValue(text: string): string {
  return Buffer.from(text).toString('latin1');
}

export function downloadFileName(
  { cluster, id }: Pick<FoundSnapshot, 'cluster' | 'id'>,
  { revision, prefix }: Pick<SendSnapshotOptions, 'revision' | 'prefix'>,
): string {
  const revisionSuffix = revision === undefined ? '' : `-at-${revision}`;
  const prefixSuffix =
    prefix === undefined ? '' : `-below${sanitizeFileName(formatKey(decodeLatin1(prefix)))}`;
  return `${sanitizeFileName(cluster)}-${id}${revisionSuffix}${prefixSuffix}.db`;
}

/** Reduces a name to characters that every file system accepts. */
function sanitizeFileName(name: string): string {
  return name.replace(/[^A-Za-z0-9._-]+/g, '_').slice(0, 100);
}
