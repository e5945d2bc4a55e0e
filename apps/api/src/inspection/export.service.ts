import { escapeForTerminal } from '@etcd-kloset/errors';
import {
  findRevisionBeforeDeletion,
  batchEntriesByChunk,
  exportObjects,
  createNamespaceKeyFilter,
  isInKeyRange,
  formatKey,
  decodeLatin1,
  requireOneKubernetesCluster,
  readApiServicesAndCrds,
} from '@etcd-kloset/inspect';
import { writeTar } from '@etcd-kloset/snapshot-io';
import { type Principal, BOOT, type Boot } from '@etcd-kloset/platform';
import { Inject, Injectable } from '@nestjs/common';
import { type Response } from 'express';
import { ApiError } from '../api-error.ts';
import { decodeQueryBytes } from '../contract/common.ts';
import { tooManyReadsError } from '../http/concurrency-limits.ts';
import { createCloseSignal } from '../http/stream-response.ts';
import { ReadLimitsService } from '../snapshots/read-limits.service.ts';
import { requireThawed } from '../snapshots/snapshot-finder.service.ts';
import { withoutSecrets } from './decode-value.ts';
import { sendSpooledResponse } from './send-spooled-response.ts';
import { requireSecretAccess, type ViewQuery, SnapshotReaderService } from './snapshot-reader.service.ts';

interface ExportQuery extends ViewQuery {
  readonly prefix?: string | undefined;
  readonly base64: boolean;
  readonly namespace?: string | undefined;
  readonly all: boolean;
  readonly showSecrets: boolean;
}

/** Limits the memory that the entries of an export take. */
const KEYS_AT_ONCE = 128 * 1024;
const MOST_NOTES = 1000;

/** Exports the objects of a snapshot as a tar archive of manifests. */
@Injectable()
export class ExportService {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(ReadLimitsService) private readonly readLimits!: ReadLimitsService;
  @Inject(SnapshotReaderService) private readonly reader!: SnapshotReaderService;

  /** Sends a tar archive of all objects below a prefix. @throws ApiError `look.no-such-key` when there are none */
  async sendArchive(
    caller: Principal,
    { prefix, base64, namespace, all: includesOwnedObjects, showSecrets, ...viewQuery }: ExportQuery,
    response: Response,
  ): Promise<void> {
    requireSecretAccess(caller, showSecrets);
    const signal = createCloseSignal(response);
    await this.reader
      .withSnapshot(caller, viewQuery, async ({ view, cachedView, foundSnapshot }) => {
        const exportSlot = await this.readLimits.exports.take(tooManyReadsError, signal);
        try {
          await requireThawed(this.boot, foundSnapshot);
          const decryptor = await cachedView.loadDecryptor();
          const notes = new ExportNotes();
          const secretFilteredView = showSecrets
            ? view
            : withoutSecrets(view, decryptor, () => notes.omittedSecretCount++);
          const tarFileAttributes = { mode: 0o600, mtime: new Date(cachedView.snapshot.summary.time) };
          const keyPrefix = decodeQueryBytes(prefix, base64);
          const namespaceFilter =
            namespace === undefined
              ? undefined
              : createNamespaceKeyFilter(namespace, view.kubernetesPrefixes);
          const isSelected = (key: string): boolean =>
            isInKeyRange({ prefix: keyPrefix, isWanted: namespaceFilter }, key);
          await requireOneKubernetesCluster(view, { prefix: keyPrefix, isWanted: namespaceFilter });
          const stateBeforeDeletion =
            namespace === undefined
              ? undefined
              : await findRevisionBeforeDeletion(view, isSelected, namespace);
          if (stateBeforeDeletion !== undefined)
            notes.add(
              `Objects of the namespace were deleted. Use revision=${stateBeforeDeletion.revision} to export them.`,
            );
          let hasEntries = false;
          const addFiles: Parameters<typeof writeTar>[1] = async (add) => {
            const range = { prefix: keyPrefix, isWanted: namespaceFilter, signal };
            for await (const entries of batchEntriesByChunk(view, range, KEYS_AT_ONCE)) {
              await this.reader.auditRead(caller, foundSnapshot, entries, !showSecrets);
              if (!hasEntries) {
                hasEntries = true;
                response.status(200).set({
                  'Content-Type': 'application/x-tar',
                  'Content-Disposition': `attachment; filename="${foundSnapshot.id}.tar"`,
                });
              }
              const options = {
                opener: decryptor,
                all: includesOwnedObjects,
                types: await readApiServicesAndCrds(cachedView.view, entries),
                signal,
              };
              const batchExportResult = await exportObjects(
                secretFilteredView,
                entries,
                options,
                async ({ path, bytes, remarks }) => {
                  for (const remark of remarks) notes.add(`${path}: ${remark}`);
                  await add({ name: path, bytes, ...tarFileAttributes });
                },
              );
              notes.addResult(batchExportResult);
            }
            if (!hasEntries)
              throw emptyExportError(decodeLatin1(keyPrefix), namespace, stateBeforeDeletion?.revision);
            await add({ name: 'NOTES.txt', bytes: notes.toFileContent(), ...tarFileAttributes });
          };
          await sendSpooledResponse(this.readLimits, exportSlot, response, (write) =>
            writeTar(write, addFiles),
          );
        } finally {
          exportSlot.releaseSlot();
        }
      })
      .catch((error: unknown) => {
        // The client has disconnected.
        if (!signal.aborted) throw error;
      });
  }
}

/** Collects the contents of the archive's NOTES.txt. */
class ExportNotes {
  omittedSecretCount = 0;
  readonly #lines: string[] = [];
  readonly #omittedCountsByKind = new Map<string, number>();
  readonly #unknownFields = new Set<string>();
  #droppedNoteCount = 0;

  add(line: string): void {
    if (this.#lines.length < MOST_NOTES) this.#lines.push(line);
    else this.#droppedNoteCount++;
  }

  addResult({
    madeAgain: omittedCountsByKind,
    raw: undecodedKeys,
    nodeCommands: nodeLabelAndTaintCommands,
    unknownFields,
  }: Awaited<ReturnType<typeof exportObjects>>): void {
    for (const [kind, count] of omittedCountsByKind)
      this.#omittedCountsByKind.set(kind, (this.#omittedCountsByKind.get(kind) ?? 0) + count);
    for (const command of nodeLabelAndTaintCommands)
      this.add(
        `A node registers again without its custom labels and taints. To restore them, run: ${command}`,
      );
    for (const { key, why: reason } of undecodedKeys)
      this.add(`${key} is exported as its raw value: ${reason}`);
    for (const field of unknownFields) this.#unknownFields.add(field);
  }

  toFileContent(): Buffer {
    const omittedCountTexts = [...this.#omittedCountsByKind].map(([kind, count]) => `${count} ${kind}`);
    const lines = [
      ...(this.omittedSecretCount > 0
        ? [
            `Omitted ${this.omittedSecretCount} values that may contain secrets. Use showSecrets=true to include them.`,
          ]
        : []),
      ...(omittedCountTexts.length > 0
        ? [
            `Omitted because controllers recreate them: ${omittedCountTexts.join(', ')}. Use all=true to include them.`,
          ]
        : []),
      ...(this.#unknownFields.size > 0
        ? [`Omitted unknown fields: ${[...this.#unknownFields].join(', ')}`]
        : []),
      ...this.#lines,
      ...(this.#droppedNoteCount > 0 ? [`And ${this.#droppedNoteCount} more.`] : []),
    ];
    return Buffer.from(lines.map((line) => `${escapeForTerminal(line)}\n`).join(''));
  }
}

/** @param revisionBeforeDeletion the last revision before the deletion */
function emptyExportError(
  prefix: string,
  namespace: string | undefined,
  revisionBeforeDeletion: number | undefined,
): ApiError {
  const filterDescription = [
    ...(prefix === '' ? [] : [` that begins with ${formatKey(prefix)}`]),
    ...(namespace === undefined ? [] : [` in namespace ${namespace}`]),
  ].join('');
  return new ApiError('look.no-such-key', `There is no key${filterDescription} in the snapshot.`, {
    advice:
      revisionBeforeDeletion === undefined
        ? 'GET /v1/snapshots/{snapshot}/levels lists the keys that your API key may see.'
        : `The objects were deleted. Use revision=${revisionBeforeDeletion}, the last revision that has all of them.`,
  });
}
