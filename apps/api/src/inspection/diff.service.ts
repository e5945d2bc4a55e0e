import {
  toTextOrBase64Field,
  type Change,
  iterateChangesBetween,
  createNamespaceKeyFilter,
  type ReadValue as ChangedValue,
} from '@etcd-kloset/inspect';
import {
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
import { abortOnClose } from '../http/stream-response.ts';
import { ReadLimitsService } from '../snapshots/read-limits.service.ts';
import { RestorePointsService } from '../snapshots/restore-points.service.ts';
import { requireThawed, SnapshotFinderService } from '../snapshots/snapshot-finder.service.ts';
import { decodeValue, type DecodedValue, valueDocument } from './decode-value.ts';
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
    const { before, beforeRevision, beforeTime, ...now } = query;
    const isTimed = beforeTime !== undefined;
    const { cluster, store } = isTimed ? await this.finder.find(caller, snapshot, query) : query;
    const oldQuery = {
      // Another snapshot may be of another cluster.
      ...(before === undefined && { cluster, store }),
      snapshot: before ?? (isTimed ? LATEST : snapshot),
      revision: beforeRevision,
      time: beforeTime,
    };
    const isNamed = before !== undefined || beforeRevision !== undefined || isTimed;
    const oldPoint = isNamed ? await this.restorePoints.resolve(caller, oldQuery, response) : undefined;
    const newPoint = await this.restorePoints.resolve(caller, { ...now, snapshot }, response);
    await this.#send(caller, { ...newPoint, before: oldPoint }, response);
  }

  /** Sends one line of JSON for each changed key, and a final summary line. */
  async #send(
    caller: Principal,
    { before, prefix, base64, namespace, noise, as, keysOnly, showSecrets, ...scope }: DiffQuery,
    response: Response,
  ): Promise<void> {
    requireSecretAccess(caller, showSecrets);
    const signal = abortOnClose(response);

    const streamDiff = async (oldView: OpenedView, now: OpenedView): Promise<void> => {
      const exportSlot = await this.readLimits.exports.take(tooManyReadsError, signal);
      try {
        for (const { found: foundSnapshot } of [oldView, now]) await requireThawed(this.boot, foundSnapshot);
        const prefixes = [...new Set([...oldView.view.kubernetes, ...now.view.kubernetes])];
        const opener = combineDecryptors(await oldView.cachedView.opener(), await now.cachedView.opener());
        const omittedCounts = { keys: 0, objects: 0 };
        const toChangeDocument = ({ change, key, place, before: was, after, lookAfter }: Change): Json => {
          const { group = null, resource = null, name = null } = place ?? {};
          const toValueDocument = (value: ChangedValue | undefined): Json => {
            if (value === undefined) return null;
            const entry = { latin1: key, key: Buffer.from(key, 'latin1') };
            const decodedValue = decodeValue(entry, value.bytes, opener, prefixes);
            return valueDocument(noise || as === 'object' ? decodedValue : withoutNoisyFields(decodedValue), {
              as,
              showSecrets,
            });
          };
          const objectNamespace = place?.namespace ?? null;
          const identity = {
            change,
            ...toTextOrBase64Field('key', key),
            group,
            resource,
            namespace: objectNamespace,
            name,
          };
          const values: JsonObject = keysOnly
            ? {}
            : { before: toValueDocument(was), after: toValueDocument(after) };
          return { ...identity, ...values, lookAfter: lookAfter ?? null };
        };
        let text = '';
        let changes: Change[] = [];
        let differenceCount = 0;
        const flushChanges = async (write: (part: Uint8Array) => Promise<void>): Promise<void> => {
          const entries = keysOnly ? [] : changes.map(({ key }) => ({ latin1: key }));
          for (const { found: foundSnapshot } of oldView.found.id === now.found.id ? [now] : [oldView, now])
            await this.reader.auditRead(caller, foundSnapshot, entries, !showSecrets);
          if (!response.headersSent) response.status(200).set('Content-Type', 'application/jsonl');
          await write(Buffer.from(text));
          [text, changes] = ['', []];
        };
        const options = {
          opener,
          signal,
          withNoise: noise,
          prefix: decodeQueryBytes(prefix, base64),
          isWanted: namespace === undefined ? undefined : createNamespaceKeyFilter(namespace, prefixes),
          onNoise: (noiseKind: 'key' | 'object') => {
            omittedCounts[`${noiseKind}s`]++;
          },
        };
        await sendSpooledResponse(this.readLimits, exportSlot, response, async (write) => {
          for await (const change of iterateChangesBetween(oldView.view, now.view, options)) {
            differenceCount++;
            changes.push(change);
            text += `${toJson(toChangeDocument(change))}\n`;
            if (text.length >= PART_CHARACTERS) await flushChanges(write);
          }
          text += `${toJson({ change: null, differ: differenceCount, leftOut: omittedCounts })}\n`;
          await flushChanges(write);
        });
      } finally {
        exportSlot.free();
      }
    };

    await this.reader
      .withSnapshot(caller, scope, (now) => {
        const { from } = getRevisionRange(now.cachedView.snapshot.summary);
        const firstSide = before ?? { ...scope, snapshot: now.found.id, revision: from };
        return this.reader.withSnapshot(caller, firstSide, (oldView) => streamDiff(oldView, now));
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
