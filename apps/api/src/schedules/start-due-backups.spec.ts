import { uuid } from '@etcd-kloset/jobs/internal';
import { computeJitterDelayMs } from './due-times.ts';
import { buildScheduledRequestId } from './start-due-backups.ts';

describe('the jitter of a cluster', () => {
  const delays = Array.from({ length: 300 }, (_, number) =>
    computeJitterDelayMs({ name: `cluster-${number}`, store: 'main' }, { jitterSeconds: 600 }),
  );

  it('is always the same', () => {
    expect(computeJitterDelayMs({ name: 'cluster-7', store: 'main' }, { jitterSeconds: 600 })).toBe(
      delays[7],
    );
    expect(computeJitterDelayMs({ name: 'cluster-7', store: 'main' }, { jitterSeconds: 0 })).toBe(0);
  });

  it('spreads three hundred clusters over the whole range', () => {
    expect(Math.max(...delays)).toBeLessThan(600_000);
    const minutes = Map.groupBy(delays, (delay) => Math.floor(delay / 60_000));
    expect(minutes.size).toBe(10);
    for (const [, inOne] of minutes) expect(inOne.length).toBeLessThan(60);
  });
});

describe('a due time', () => {
  const due = new Date('2026-01-01T10:17:00Z');

  it('has a deterministic request id for each time and cluster', () => {
    const request = buildScheduledRequestId('prod', due);
    expect(uuid.parse(request)).toBe(buildScheduledRequestId('prod', due));
    const others = [
      buildScheduledRequestId('prod', new Date(due.getTime() + 60_000)),
      buildScheduledRequestId('other', due),
    ];
    expect(new Set([request, ...others]).size).toBe(3);
  });
});
