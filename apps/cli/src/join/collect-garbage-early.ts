import { getHeapStatistics } from 'node:v8';
import { collectAllGarbage } from '@etcd-kloset/etcd';

const CHECK_MS = 5000;
const GROWTH_BYTES = 4_000_000;

/**
 * The job runs on every control-plane host, and is idle most of the time. V8 would keep the garbage of a round or a
 * backup for a long time.
 *
 * @returns a function that ends the collections
 */
export function collectGarbageEarly(): () => void {
  let collectedBytes = 0;
  const timer = setInterval(() => {
    if (readHeapBytes() < collectedBytes + GROWTH_BYTES) return;
    collectAllGarbage();
    collectedBytes = readHeapBytes();
  }, CHECK_MS);
  return () => clearInterval(timer);
}

function readHeapBytes(): number {
  const { total_physical_size: heapBytes, external_memory: bufferBytes } = getHeapStatistics();
  return heapBytes + bufferBytes;
}
