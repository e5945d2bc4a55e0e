/**
 * Runs several listings concurrently and prints their outcomes as JSON. This is a separate process so that a
 * test can limit its memory.
 *
 * Usage: node list-main.ts ADDRESS TIMES
 */
import { isStorageError } from '../../storage-error.ts';
import { openWithCredentials } from './open-with-credentials.ts';

const [address = '', times = ''] = process.argv.slice(2);
const storage = openWithCredentials(address);

async function tryListObjects(): Promise<string> {
  try {
    for await (const _ of storage.list(''));
    return 'listed';
  } catch (error) {
    if (isStorageError(error)) return error.code;
    throw error;
  }
}

const outcomes = await Promise.all(Array.from({ length: Number(times) }, tryListObjects));
await storage.close();
process.stdout.write(JSON.stringify([...new Set(outcomes)]));
