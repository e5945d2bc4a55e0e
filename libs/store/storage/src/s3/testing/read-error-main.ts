/**
 * Reads an object and returns the resulting error. When run as a program, for example as another user, it
 * prints the error as JSON.
 *
 * Usage: node read-error-main.ts ADDRESS
 */
import { type StorageError } from '../../storage-error.ts';
import { openWithCredentials } from './open-with-credentials.ts';

/** The code is `none` if the read succeeded. */
export interface ReadOutcome {
  readonly code: string;
  readonly message: string;
  readonly advice: string;
}

export async function tryReadStoreFile(url: string): Promise<ReadOutcome> {
  const storage = openWithCredentials(url);
  try {
    await storage.get('kloset.json');
    return { code: 'none', message: 'the read succeeded', advice: '' };
  } catch (error) {
    const { code, message, advice = '' } = error as StorageError;
    return { code, message, advice };
  } finally {
    await storage.close();
  }
}

if (import.meta.main) process.stdout.write(JSON.stringify(await tryReadStoreFile(process.argv[2]!)));
