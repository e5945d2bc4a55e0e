import { execFileSync } from 'node:child_process';

/** Streams buffers through a service-sized heap, and prints the number of full collections. */
const PROGRAM = `
  import { readFileSync } from 'node:fs';
  import { constants, PerformanceObserver } from 'node:perf_hooks';
  import { setImmediate } from 'node:timers/promises';
  import { countBuffersAsHeap } from ${JSON.stringify(new URL('./run-service.ts', import.meta.url).href)};
  if (process.argv[1] === 'counted') countBuffersAsHeap();
  const alive = Array.from({ length: 400_000 }, (_, i) => ({ i, name: String(i) }));
  let majors = 0;
  const observer = new PerformanceObserver((list) => {
    majors += list.getEntries().filter(({ detail }) => detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR).length;
  });
  observer.observe({ entryTypes: ['gc'] });
  for (let i = 0; i < 800; i++) {
    for (let j = 0; j < 16; j++) Buffer.allocUnsafeSlow(65_536);
    await setImmediate();
  }
  await setImmediate();
  // maxRSS would include the memory of the parent process.
  const [, peak] = /^VmHWM:\\s+(\\d+) kB$/m.exec(readFileSync('/proc/self/status', 'utf8'));
  console.log(JSON.stringify({ majors, alive: alive.length, rss: Number(peak) * 1024 }));
`;

interface Collected {
  readonly majors: number;
  readonly rss: number;
}

function collected(...words: string[]): Collected {
  const program = ['--no-warnings', '--input-type=module', '--eval', PROGRAM, ...words];
  return JSON.parse(execFileSync(process.execPath, program, { encoding: 'utf8' })) as Collected;
}

describe('countBuffersAsHeap', () => {
  it('causes fewer full collections while buffers stream through, with bounded memory', () => {
    const [alone, counted] = [collected(), collected('counted')];
    expect(alone.majors).toBeGreaterThan(2);
    expect(counted.majors).toBeLessThan(alone.majors / 2);
    expect(counted.rss).toBeLessThan(300 * 1024 * 1024);
  });
});
