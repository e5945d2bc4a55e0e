/**
 * Writes an object, reads it back and prints the outcome as JSON. This runs as a separate process because
 * trusted CAs and Azure identities are read from the environment at startup.
 *
 * Usage: node put-main.ts ADDRESS
 */
import { openStorage } from '../../open-storage.ts';
import { isStorageError } from '../../storage-error.ts';

try {
  const storage = await openStorage(process.argv[2]!);
  await storage.put('object', Buffer.from('bytes'));
  process.stdout.write(JSON.stringify({ read: (await storage.get('object')).toString() }));
  await storage.close();
} catch (error) {
  if (!isStorageError(error)) throw error;
  const { code, message, advice, retryable } = error;
  process.stdout.write(JSON.stringify({ code, message, advice, retryable }));
}
