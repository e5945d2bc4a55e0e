import { type HostFacts } from './probe-host.ts';
import { type Roster } from './roster.ts';
import { findTakeoverReason, type StandbyEvidence } from './takeover.ts';

const NOW = 10_000_000;
const ROSTER: Roster = { host: 'cp1', atMs: 0, installed: [{ name: 'cp1', memberId: 'a1' }] };
const READY: HostFacts = {
  host: 'cp2',
  memberId: 'a2',
  members: [],
  alarms: [],
  obstacle: undefined,
  isApiServerOnly: false,
};
const BLOCKED: HostFacts = { ...READY, obstacle: { code: 'backup.spool', message: 'full' } };
const EVIDENCE: StandbyEvidence = {
  facts: READY,
  segmentDueMs: NOW + 1000,
  lostMemberIds: [],
  nowMs: NOW,
};

describe('a standby host', () => {
  it.each<[string, Partial<Roster>, Partial<StandbyEvidence>, boolean]>([
    ['no host is active', { host: undefined }, {}, true],
    ['the active host works', {}, {}, false],
    ['the next segment is overdue', {}, { segmentDueMs: NOW - 1000 }, true],
    ['the segment is overdue, and it could only follow', {}, { segmentDueMs: 0, facts: BLOCKED }, true],
    [
      'the segment is overdue, and it cannot reach etcd',
      {},
      { segmentDueMs: 0, facts: { ...BLOCKED, members: undefined } },
      false,
    ],
    ['another host has just taken over', { atMs: NOW - 1000 }, { segmentDueMs: 0 }, false],
    ['the host that took over has stored nothing', { atMs: NOW - 100_000 }, { segmentDueMs: 0 }, true],
    [
      'the active host has a wrong clock, and no segment arrives',
      { atMs: 2 * NOW },
      { segmentDueMs: 0 },
      true,
    ],
    ["the active host's member is lost", {}, { lostMemberIds: ['a1'] }, true],
    ['another member is lost', {}, { lostMemberIds: ['a3'] }, false],
    [
      'the active host is blocked',
      { fault: 'blocked' },
      { replacement: { atMs: NOW, wasFailing: true } },
      true,
    ],
    ['both hosts are blocked', { fault: 'blocked' }, { facts: BLOCKED }, false],
    ['the active host is failing', { fault: 'failing' }, {}, true],
    [
      'it has just failed in the same way',
      { fault: 'failing' },
      { replacement: { atMs: NOW, wasFailing: true } },
      false,
    ],
    [
      'it was just replaced for another reason',
      { fault: 'failing' },
      { replacement: { atMs: NOW, wasFailing: false } },
      true,
    ],
    [
      'it runs an API server, and the active host only etcd',
      {},
      { facts: { ...READY, isApiServerOnly: true } },
      true,
    ],
    ['both run only an API server', { installed: [] }, { facts: { ...READY, isApiServerOnly: true } }, false],
  ])('decides whether to take over when %s', (_situation, roster, evidence, takesOver) => {
    expect(findTakeoverReason({ ...ROSTER, ...roster }, { ...EVIDENCE, ...evidence }) !== undefined).toBe(
      takesOver,
    );
  });
});
