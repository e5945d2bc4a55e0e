/**
 * Replaces `libs/engine/snapshot-io/src/worker-url.ts` in tests (see native-jest/hooks.ts). Worker threads then run
 * from a bundle, which starts three times faster than the sources. `runJest` builds that bundle.
 */
import path from 'node:path';
import { pathToFileURL } from 'node:url';

/** The folder is inside the repository, so that Node can resolve packages from it. */
export const BUNDLED_THREADS = path.resolve(import.meta.dirname, '../../.cache/threads-under-test');

export function getWorkerUrl(name: string): URL {
  return pathToFileURL(path.join(BUNDLED_THREADS, `${path.basename(name)}.js`));
}
