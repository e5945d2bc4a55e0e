/**
 * Runs storage operations in a separate process, so that a test can limit, trace or kill it:
 *
 *   node operations-main.ts ROOT [--as-user=UID] OPERATION…
 *
 * Operations, in order: `open`, `put:NAME:BYTES`, `get:NAME`, `stat:NAME`, `list`, `delete:NAME`, `now`,
 * `crowd:COUNT` (many puts and gets at once), `mark:TEXT` (a system call that a trace shows). For each, one line of
 * JSON on standard output: `{"result":…}` or `{"code":…,"retryable":…,"message":…}`.
 */
import { accessSync } from 'node:fs';
import { openStorage } from '../../open-storage.ts';
import { isStorageError } from '../../storage-error.ts';
import { type Storage } from '../../storage.ts';

const [root = '', ...args] = process.argv.slice(2);
let storage: Storage | undefined;

async function performOperation(operation: string): Promise<unknown> {
  const [kind, name = '', byteCountText = ''] = operation.split(':');
  storage ??= await openStorage(root);
  switch (kind) {
    case 'open':
      return 'opened';
    case 'put':
      return putInTwoParts(storage, name, Number(byteCountText));
    case 'get':
      return (await storage.get(name)).byteLength;
    case 'stat':
      return (await storage.stat(name))?.size ?? 'none';
    case 'list':
      return listAllObjectNames(storage);
    case 'delete':
      return storage.delete(name).then(() => 'deleted');
    case 'now':
      return storage.now().then(() => 'told');
    case 'crowd':
      return putAndReadBackConcurrently(storage, Number(name));
    case 'mark':
      return emitTraceMarker(name);
    default:
      throw new Error(`unknown operation ${operation}`);
  }
}

/** Two parts cause a writev, which a trace can distinguish from the write calls that print output. */
async function putInTwoParts(into: Storage, name: string, sizeBytes: number): Promise<string> {
  const bytes = Buffer.alloc(sizeBytes, name);
  return into.put(name, [bytes.subarray(0, 1), bytes.subarray(1)]);
}

async function listAllObjectNames(from: Storage): Promise<string[]> {
  const names: string[] = [];
  for await (const { name } of from.list('')) names.push(name);
  return names;
}

async function putAndReadBackConcurrently(into: Storage, count: number): Promise<number> {
  const names = Array.from({ length: count }, (_, at) => `crowd/${at}`);
  await Promise.all(names.map((name) => into.put(name, Buffer.from(name))));
  const contents = await Promise.all(names.map((name) => into.get(name)));
  return contents.filter((bytes, at) => bytes.toString() === names[at]).length;
}

function emitTraceMarker(text: string): string {
  try {
    accessSync(`/mark/${text}`);
    return 'there is such a file';
  } catch {
    return 'marked';
  }
}

for (const arg of args) {
  const user = /^--as-user=(\d+)$/.exec(arg)?.[1];
  if (user !== undefined) {
    // Switch users only now, because that user may not be able to read this program.
    process.setgroups?.([]);
    process.setgid?.(Number(user));
    process.setuid?.(Number(user));
    continue;
  }
  const answer = await performOperation(arg).then(
    (result) => ({ result }),
    (error: unknown) =>
      isStorageError(error)
        ? { code: error.code, retryable: error.retryable, message: error.message }
        : { code: 'no StorageError', message: String(error) },
  );
  process.stdout.write(`${JSON.stringify(answer)}\n`);
}
