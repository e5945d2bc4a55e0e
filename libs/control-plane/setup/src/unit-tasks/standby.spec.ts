import { findTakeoverTime, hasOtherHostTakenOver } from './standby.ts';

const NOW = 10_000_000;
const claimOf = (host: string, ageMs: number): { host: string; atMs: number } => ({
  host,
  atMs: NOW - ageMs,
});

describe('a standby host', () => {
  it.each([
    ['no host has a claim', undefined, NOW + 1000, true],
    ['the follower is alive', claimOf('cp1', 3_600_000), NOW + 1000, false],
    ['the next segment is overdue', claimOf('cp1', 3_600_000), NOW - 1000, true],
    ['another host has just taken over', claimOf('cp3', 1000), NOW - 1000, false],
    ['the host that took over has stored nothing', claimOf('cp3', 100_000), undefined, true],
    ['the claim has a wrong clock, and no segment arrives', claimOf('cp3', -3_600_000), undefined, true],
  ])('decides whether to take over when %s', (_situation, claim, segmentDueMs, takesOver) => {
    expect(findTakeoverTime({ claim, segmentDueMs }, NOW) <= NOW).toBe(takesOver);
  });
});

describe('the follower on cp1', () => {
  it.each([
    ['it has the claim', claimOf('cp1', 0), NOW + 1000, false],
    ['another host has the claim, and segments arrive', claimOf('cp2', 0), NOW + 1000, true],
    ['another host has the claim, but no segment arrives', claimOf('cp2', 0), undefined, false],
  ])('decides whether to stop when %s', (_situation, claim, segmentDueMs, stops) => {
    expect(hasOtherHostTakenOver({ claim, segmentDueMs }, 'cp1', NOW)).toBe(stops);
  });
});
