/*
 * The files in which a unit remembers something until its next run. Read and write errors are only logged, so a full disk
 * or a damaged file can cause repeated work, but never prevents any.
 */
import { readFile, rename, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { describeError } from '@etcd-kloset/errors';
import { type UnitContext } from './unit-context.ts';

interface StateFile {
  load(): Promise<Buffer | undefined>;
  save(content: Uint8Array | string): Promise<void>;
}

export function openStateFile({ environment, report }: UnitContext, name: string): StateFile {
  const folder = environment['STATE_DIRECTORY'];
  if (folder === undefined) return { load: () => Promise.resolve(undefined), save: () => Promise.resolve() };
  const file = path.join(folder, name);
  const warn = (error: unknown): undefined => {
    report.warn(`${file}: ${describeError(error)}`);
    return undefined;
  };
  return {
    load: () =>
      readFile(file).catch((error: unknown) =>
        (error as NodeJS.ErrnoException).code === 'ENOENT' ? undefined : warn(error),
      ),
    save: (content) =>
      writeFile(`${file}.new`, content)
        .then(() => rename(`${file}.new`, file))
        .catch(warn),
  };
}

/** A damaged file or a time in the future counts as missing. */
export async function readLocalTime(context: UnitContext, name: string): Promise<number | undefined> {
  const timeMs = Number((await openStateFile(context, name).load())?.toString());
  return timeMs <= Date.now() ? timeMs : undefined;
}

export function writeLocalTime(context: UnitContext, name: string): Promise<void> {
  return openStateFile(context, name).save(String(Date.now()));
}
