import { chmod, readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';

/** Changes or deletes an object's file directly, and returns a function that undoes the change. */
export async function damageObject(
  folder: string,
  name: string,
  change: (bytes: Buffer) => Buffer | undefined,
): Promise<() => Promise<void>> {
  const file = path.join(folder, name);
  const original = await readFile(file);
  const changed = change(Buffer.from(original));
  if (changed === undefined) await rm(file);
  else await overwrite(file, changed);
  return () => overwrite(file, original);
}

export function flipBit(bytes: Buffer, position: number, bit = 0): Buffer {
  bytes[position]! ^= 1 << bit;
  return bytes;
}

async function overwrite(file: string, bytes: Buffer): Promise<void> {
  // Objects are read-only.
  await chmod(file, 0o644).catch((error: unknown) => {
    if (!(typeof error === 'object' && error !== null && 'code' in error && error.code === 'ENOENT'))
      throw error;
  });
  await writeFile(file, bytes);
}
