import { setFlagsFromString } from 'node:v8';

/**
 * Lets V8's young generation grow, which `main.ts` disables to save memory. This speeds up commands that
 * create millions of short-lived objects.
 */
export function allowYoungGenerationGrowth(): void {
  setFlagsFromString('--semi-space-growth-factor=2');
}

/**
 * Stops the young generation from growing again. For commands that retain their objects, a large young generation would
 * hold those objects twice.
 */
export function limitYoungGeneration(): void {
  setFlagsFromString('--semi-space-growth-factor=1');
}

/**
 * V8's slowest compiler takes a tenth of the CPU time of a short backup. This raises its thresholds, so that it runs
 * only during long backups.
 */
export function delayOptimizingCompiler(): void {
  setFlagsFromString('--invocation-count-for-turbofan=100000');
  setFlagsFromString('--invocation-count-for-osr=20000');
}
