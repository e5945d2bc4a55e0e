import { setFlagsFromString } from 'node:v8';

/**
 * Lets V8's young generation grow, which `main.ts` disables to save memory. This speeds up commands that
 * create millions of short-lived objects.
 */
export function allowYoungGenerationGrowth(): void {
  setFlagsFromString('--semi-space-growth-factor=2');
}

/**
 * Stops the young generation from growing again. For commands that retain their objects, a large one would
 * hold them twice.
 */
export function limitYoungGeneration(): void {
  setFlagsFromString('--semi-space-growth-factor=1');
}

/** Call this before a whole database streams through buffers. With V8's defaults, most of the time would go to garbage collection. */
export function tuneGcForStreaming(): void {
  // Without this flag, each 64 MB of new buffers triggers a full collection.
  setFlagsFromString('--external-memory-accounted-in-global-limit');
  // There are few other objects, so the heap may grow by 300 % between full collections.
  setFlagsFromString('--heap-growing-percent=300');
}
