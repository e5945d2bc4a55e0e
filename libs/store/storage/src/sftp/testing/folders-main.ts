/**
 * Lists the folders at an address and prints their number or the error code as JSON. This is a separate
 * process so that a test can limit its memory.
 *
 * Usage: node folders-main.ts ADDRESS
 */
import { isStorageError } from '../../storage-error.ts';
import { openSftp } from '../open-sftp.ts';

const storage = await openSftp(process.argv[2]!, {});
try {
  process.stdout.write(JSON.stringify((await storage.folders('')).length));
} catch (error) {
  if (!isStorageError(error)) throw error;
  process.stdout.write(JSON.stringify(error.code));
} finally {
  await storage.close();
}
