/* Frees the buffers in which responses arrive. V8 sees only their small objects, so it collects them late and at a high cost. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

/** V8 starts a full collection after 64 MB of new buffers, including the responses that are still being received. */
const BYTES_PER_MINOR_COLLECTION = 16 * 1024 * 1024;
const HUGE_BYTES = 32 * 1024 * 1024;

let collect: NodeJS.GCFunction | undefined;
let uncollectedBytes = 0;

/** Runs a full collection that also returns the freed pages to the operating system. */
export function collectAllGarbage(): void {
  loadCollector()({ type: 'major', execution: 'sync', flavor: 'last-resort' });
}

/** Runs a full garbage collection before a huge allocation, which lowers the peak memory. */
export function collectGarbageBeforeAllocation(bytes: number): void {
  if (bytes >= HUGE_BYTES) collectAllGarbage();
}

/** Counts a received buffer that is no longer needed. A cheap minor collection frees such buffers in time. */
export function discardReceivedBytes(bytes: number): void {
  if ((uncollectedBytes += bytes) < BYTES_PER_MINOR_COLLECTION) return;
  uncollectedBytes = 0;
  loadCollector()({ type: 'minor', execution: 'sync' });
}

function loadCollector(): NodeJS.GCFunction {
  if (collect !== undefined) return collect;
  // V8 offers the function only to contexts that are created after the flag is set.
  setFlagsFromString('--expose-gc');
  return (collect = runInNewContext('gc') as NodeJS.GCFunction);
}
