import { setFlagsFromString } from 'node:v8';

/** Call this before a whole database streams through buffers. With V8's defaults, most of the time would go to garbage collection. */
export function tuneGcForStreaming(): void {
  // Without this flag, each 64 MB of new buffers triggers a full collection.
  setFlagsFromString('--external-memory-accounted-in-global-limit');
  // There are few other objects, so the heap may grow by 300 % between full collections.
  setFlagsFromString('--heap-growing-percent=300');
}
