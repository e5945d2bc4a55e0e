import { tmpdir } from 'node:os';
import {
  toTextOrBase64Field,
  type Change,
  iterateChangesBetween,
  createNamespaceKeyFilter,
  type ReadValue as ChangedValue,
} from '@etcd-kloset/inspect';
import {
  createSecretHider,
  type Json,
  type JsonObject,
  KubernetesError,
  toJson,
  type ValueDecryptor,
  withoutNoise,
} from '@etcd-kloset/kubernetes';
import { type Principal, BOOT, type Boot } from '@etcd-kloset/platform';
import { getRevisionRange } from '@etcd-kloset/restore';
import { Inject, Injectable } from '@nestjs/common';
import { type Response } from 'express';
import { decodeQueryBytes, LATEST } from '../contract/common.ts';
import { type InputOf } from '../contract/route.ts';
import type * as routes from '../contract/routes/inspection.ts';
import { tooManyReadsError } from '../http/concurrency-limits.ts';
import { createCloseSignal } from '../http/stream-response.ts';
import { ReadLimitsService } from '../snapshots/read-limits.service.ts';
import { RestorePointsService } from '../snapshots/restore-points.service.ts';
import { requireThawed, SnapshotFinderService } from '../snapshots/snapshot-finder.service.ts';
import { decodeValue, type DecodedValue, toComparedValueFields } from './decode-value.ts';
import { sendSpooledResponse } from './send-spooled-response.ts';
import {
  type OpenedView,
  requireSecretAccess,
  type ViewQuery,
  SnapshotReaderService,
} from './snapshot-reader.service.ts';

interface DiffQuery extends ViewQuery {
  /** Default: the first revision that the same snapshot holds. */
  readonly before?: ViewQuery | undefined;
  readonly prefix?: string | undefined;
  readonly base64: boolean;
  readonly namespace?: string | undefined;
  readonly noise: boolean;
  readonly as: 'object' | 'yaml';
  readonly keysOnly: boolean;
  readonly showSecrets: boolean;
}

/** The size of a batch of output. Each batch gets its own audit events. */
const PART_CHARACTERS = 256 * 1024;

/** Compares two snapshots, or two revisions of one. */
@Injectable()
export class DiffService {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(SnapshotFinderService) private readonly finder!: SnapshotFinderService;
  @Inject(RestorePointsService) private readonly restorePoints!: RestorePointsService;
  @Inject(ReadLimitsService) private readonly readLimits!: ReadLimitsService;
  @Inject(SnapshotReaderService) private readonly reader!: SnapshotReaderService;

  /** Resolves both sides of the comparison to restore points, and streams the differences. */
  async streamDiff(
    caller: Principal,
    snapshot: string,
    query: InputOf<typeof routes.diffSnapshots>['query'],
    response: Response,
  ): Promise<void> {
    const { before: oldSnapshotReference, beforeRevision, beforeTime, ...newSideQuery } = query;
    const hasBeforeTime = beforeTime !== undefined;
    const { cluster, store } = hasBeforeTime ? await this.finder.find(caller, snapshot, query) : query;
    const oldSideQuery = {
      // Another snapshot may be of another cluster.
      ...(oldSnapshotReference === undefined && { cluster, store }),
      snapshot: oldSnapshotReference ?? (hasBeforeTime ? LATEST : snapshot),
      revision: beforeRevision,
      time: beforeTime,
      isStartOfRange: true,
    };
    const isOldPointGiven =
      oldSnapshotReference !== undefined || beforeRevision !== undefined || hasBeforeTime;
    const oldPoint = isOldPointGiven
      ? await this.restorePoints.resolveQueryAndSetHeader(caller, oldSideQuery, response)
      : undefined;
    const newPoint = await this.restorePoints.resolveQueryAndSetHeader(
      caller,
      { ...newSideQuery, snapshot },
      response,
    );
    await this.#sendDiffLines(caller, { ...newPoint, before: oldPoint }, response);
  }

  /** Sends one line of JSON for each changed key, and a final summary line. */
  async #sendDiffLines(
    caller: Principal,
    {
      before: oldRestorePoint,
      prefix,
      base64,
      namespace,
      noise: includeNoise,
      as: outputFormat,
      keysOnly,
      showSecrets,
      ...newViewQuery
    }: DiffQuery,
    response: Response,
  ): Promise<void> {
    requireSecretAccess(caller, showSecrets);
    const signal = createCloseSignal(response);

    const streamDiff = async (oldView: OpenedView, newView: OpenedView): Promise<void> => {
      const exportSlot = await this.readLimits.exports.take(tooManyReadsError, signal);
      try {
        for (const { foundSnapshot } of [oldView, newView]) await requireThawed(this.boot, foundSnapshot);
        const kubernetesPrefixes = [
          ...new Set([...oldView.view.kubernetesPrefixes, ...newView.view.kubernetesPrefixes]),
        ];
        const decryptor = combineDecryptors(
          await oldView.cachedView.loadDecryptor(),
          await newView.cachedView.loadDecryptor(),
        );
        const omittedNoiseCounts = { keys: 0, objects: 0 };
        const toChangeDocument = ({
          change: changeKind,
          key,
          place: parsedObjectKey,
          before: oldValue,
          after: newValue,
          lookAfter: externalStateWarning,
        }: Change): Json => {
          const { group = null, resource = null, name = null } = parsedObjectKey ?? {};
          const hideSecrets = createSecretHider();
          const toValueDocument = (value: ChangedValue | undefined): Json => {
            if (value === undefined) return null;
            const entry = { latin1Key: key, key: Buffer.from(key, 'latin1') };
            const decodedValue = decodeValue(entry, value.bytes, decryptor, kubernetesPrefixes);
            return toComparedValueFields(
              includeNoise || outputFormat === 'object' ? decodedValue : withoutNoisyFields(decodedValue),
              { as: outputFormat, showSecrets },
              hideSecrets,
            );
          };
          const objectNamespace = parsedObjectKey?.namespace ?? null;
          const changeAndKeyFields = {
            change: changeKind,
            ...toTextOrBase64Field('key', key),
            group,
            resource,
            namespace: objectNamespace,
            name,
          };
          const beforeAndAfterFields: JsonObject = keysOnly
            ? {}
            : { before: toValueDocument(oldValue), after: toValueDocument(newValue) };
          return { ...changeAndKeyFields, ...beforeAndAfterFields, lookAfter: externalStateWarning ?? null };
        };
        let pendingJsonLines = '';
        let pendingChanges: Change[] = [];
        let differenceCount = 0;
        const auditAndFlushChanges = async (write: (part: Uint8Array) => Promise<void>): Promise<void> => {
          const keysToAudit = keysOnly ? [] : pendingChanges.map(({ key }) => ({ latin1Key: key }));
          for (const { foundSnapshot } of oldView.foundSnapshot.id === newView.foundSnapshot.id
            ? [newView]
            : [oldView, newView])
            await this.reader.auditRead(caller, foundSnapshot, keysToAudit, !showSecrets);
          if (!response.headersSent) response.status(200).set('Content-Type', 'application/jsonl');
          await write(Buffer.from(pendingJsonLines));
          [pendingJsonLines, pendingChanges] = ['', []];
        };
        const options = {
          opener: decryptor,
          signal,
          spoolSpace: {
            folder: this.readLimits.spoolFolder ?? tmpdir(),
            reserve: (bytes: number) => this.readLimits.spool.reserve(exportSlot.callerName, bytes),
          },
          withNoise: includeNoise,
          prefix: decodeQueryBytes(prefix, base64),
          isWanted:
            namespace === undefined ? undefined : createNamespaceKeyFilter(namespace, kubernetesPrefixes),
          onNoise: (noiseKind: 'key' | 'object') => {
            omittedNoiseCounts[`${noiseKind}s`]++;
          },
        };
        await sendSpooledResponse(this.readLimits, exportSlot, response, async (write) => {
          for await (const change of iterateChangesBetween(oldView.view, newView.view, options)) {
            differenceCount++;
            pendingChanges.push(change);
            pendingJsonLines += `${toJson(toChangeDocument(change))}\n`;
            if (pendingJsonLines.length >= PART_CHARACTERS) await auditAndFlushChanges(write);
          }
          pendingJsonLines += `${toJson({ change: null, differ: differenceCount, leftOut: omittedNoiseCounts })}\n`;
          await auditAndFlushChanges(write);
        });
      } finally {
        exportSlot.releaseSlot();
      }
    };

    await this.reader
      .withSnapshot(caller, newViewQuery, (newView) => {
        const { from: firstRevision } = getRevisionRange(newView.cachedView.snapshot.summary);
        const oldViewQuery = oldRestorePoint ?? {
          ...newViewQuery,
          snapshot: newView.foundSnapshot.id,
          revision: firstRevision,
        };
        return this.reader.withSnapshot(caller, oldViewQuery, (oldView) => streamDiff(oldView, newView));
      })
      .catch((error: unknown) => {
        // The client has disconnected.
        if (!signal.aborted) throw error;
      });
  }
}

function withoutNoisyFields(decodedValue: DecodedValue): DecodedValue {
  const { object } = decodedValue;
  return object === undefined
    ? decodedValue
    : { ...decodedValue, object: { ...object, object: withoutNoise(object.object) } };
}

/** Decrypts with the encryption keys of either snapshot. */
function combineDecryptors(first: ValueDecryptor, second: ValueDecryptor): ValueDecryptor {
  return {
    decrypt(key, value) {
      try {
        return first.decrypt(key, value);
      } catch (error) {
        if (error instanceof KubernetesError) return second.decrypt(key, value);
        throw error;
      }
    },
  };
}
