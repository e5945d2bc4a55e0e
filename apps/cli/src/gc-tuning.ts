import { PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';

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

const FOLLOWER_YOUNG_GENERATION_BYTES = 12_000_000;

/**
 * With the smallest young generation, a busy follower spends a third of its CPU time on collections, and an unlimited
 * one takes 130 MB. V8 accepts a maximum only at startup, so growth is switched on and off. Its helper threads would
 * take more CPU time than they save.
 *
 * @returns a function that ends the tuning
 */
export function tuneCollectorForFollower(): () => void {
  setFlagsFromString('--no-parallel-scavenge');
  const observer = new PerformanceObserver(() => {
    const youngBytes = getHeapSpaceStatistics().find((each) => each.space_name === 'new_space')?.space_size;
    if ((youngBytes ?? Infinity) < FOLLOWER_YOUNG_GENERATION_BYTES) allowYoungGenerationGrowth();
    else limitYoungGeneration();
  });
  observer.observe({ entryTypes: ['gc'] });
  return () => {
    observer.disconnect();
    limitYoungGeneration();
  };
}

/**
 * V8's slowest compiler takes a tenth of the CPU time of a short backup. This raises its thresholds, so that it runs
 * only during long backups.
 */
export function delayOptimizingCompiler(): void {
  setFlagsFromString('--invocation-count-for-turbofan=100000');
  setFlagsFromString('--invocation-count-for-osr=20000');
}
