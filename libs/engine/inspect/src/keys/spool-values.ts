import { closeSync } from 'node:fs';
import { openAnonymousTempFile, readFully, writeFully } from '@etcd-kloset/mvcc';
import { createEventLoopYielder } from '@etcd-kloset/snapshot-io';
import { type KeyEntry, type KeyView } from './key-view.ts';

export type ValueSource = Pick<KeyView, 'readValues'>;

export interface SpoolSpace {
  readonly folder: string;
  /** Reserves disk space, and returns a function that releases it, or undefined if there is not enough. Default: no limit. */
  readonly reserve?: ((bytes: number) => (() => void) | undefined) | undefined;
}

/**
 * Copies the values of entries into a private temporary file, from which any of them can be read without opening a chunk again.
 * The caller must close the result.
 *
 * @returns undefined if the folder cannot hold the values
 */
export async function spoolValues(
  source: ValueSource,
  entries: readonly KeyEntry[],
  { folder, reserve = () => () => undefined }: SpoolSpace,
  signal: AbortSignal | undefined,
): Promise<(ValueSource & { close(): void }) | undefined> {
  const releaseSpace = reserve(entries.reduce((sum, { valueSize }) => sum + valueSize, 0));
  if (releaseSpace === undefined) return undefined;
  const offsets = new Map<KeyEntry, number>();
  let descriptor: number | undefined;
  const close = (): void => {
    releaseSpace();
    if (descriptor !== undefined) closeSync(descriptor);
  };
  let size = 0;
  let spoolError: unknown;
  try {
    await source.readValues(
      entries,
      (at, value) => {
        try {
          writeFully((descriptor ??= openAnonymousTempFile(folder)), value, size);
        } catch (error) {
          throw (spoolError ??= error);
        }
        offsets.set(entries[at]!, size);
        size += value.length;
      },
      signal,
    );
  } catch (error) {
    close();
    if (error === spoolError) return undefined;
    throw error;
  }
  const yieldIfDue = createEventLoopYielder(signal);
  return {
    async readValues(requestedEntries, take) {
      await yieldIfDue();
      for (const [at, entry] of requestedEntries.entries()) {
        const value = Buffer.allocUnsafe(entry.valueSize);
        readFully(descriptor!, value, offsets.get(entry)!);
        await take(at, value);
      }
    },
    close,
  };
}
