import { KlosetError } from '@etcd-kloset/errors';
import { toJobFailure, formatFailure, parseFailedReason } from './job-state.ts';
import {
  backupsQueue,
  copiesQueue,
  drillsQueue,
  maintenanceQueue,
  kindOfQueue,
  putsQueue,
  QUEUE_KINDS,
  type QueueName,
} from './queue-names.ts';
import {
  attemptsWithin,
  backOffMs,
  COPY_OUTAGE_MS,
  QUEUE_POLICIES,
  RECEIVER_OUTAGE_MS,
  STORE_OUTAGE_MS,
} from './queue-policies.ts';

describe('queue policies', () => {
  it('use short locks, check for stalled jobs more often than locks expire, and limit retention', () => {
    for (const kind of QUEUE_KINDS) {
      const policy = QUEUE_POLICIES[kind];
      expect(policy.lockDurationMs).toBe(30_000);
      expect(policy.stalledIntervalMs).toBeLessThan(policy.lockDurationMs);
      expect(policy.attempts).toBeGreaterThan(1);
      for (const { count, ageSeconds } of [policy.keepCompleted, policy.keepFailed]) {
        expect(count).toBeGreaterThan(0);
        expect(ageSeconds).toBeGreaterThan(0);
      }
    }
  });

  it('double the back-off up to its limit, with jitter in the upper half', () => {
    const backOff = { firstMs: 100, mostMs: 1000 };
    expect([1, 2, 3, 4, 5, 99].map((tries) => backOffMs(backOff, tries, 1))).toEqual([
      100, 200, 400, 800, 1000, 1000,
    ]);
    expect([1, 5].map((tries) => backOffMs(backOff, tries, 0))).toEqual([50, 500]);
  });

  it('allow enough attempts for an outage of an hour (uploads) or a day (replication, webhooks)', () => {
    const outages = { puts: STORE_OUTAGE_MS, copies: COPY_OUTAGE_MS, webhooks: RECEIVER_OUTAGE_MS } as const;
    for (const kind of ['puts', 'copies', 'webhooks'] as const) {
      const { backOff, attempts } = QUEUE_POLICIES[kind];
      let shortest = 0;
      for (let tries = 1; tries < attempts; tries++) shortest += backOffMs(backOff, tries, 0);
      expect(shortest).toBeGreaterThanOrEqual(outages[kind]);
      expect(attemptsWithin(0, backOff)).toBe(1);
    }
  });

  it('are selected by queue name', () => {
    expect(kindOfQueue(backupsQueue('main'))).toBe('backups');
    expect(kindOfQueue(putsQueue({ kind: 's3', store: 'main' }))).toBe('puts');
    expect(kindOfQueue(copiesQueue({ kind: 'sftp', store: 'offsite' }))).toBe('copies');
    expect([maintenanceQueue('main'), drillsQueue('main')].map(kindOfQueue)).toEqual(['keeping', 'drills']);
    expect(
      QUEUE_KINDS.filter(
        (kind) => !['backups', 'puts', 'copies', 'keeping', 'tasks', 'drills'].includes(kind),
      ).map((kind) => kindOfQueue(kind as QueueName)),
    ).toEqual(['requests', 'chunks', 'thaws', 'webhooks']);
    expect(() => kindOfQueue('other' as QueueName)).toThrow(/no queue/);
  });
});

describe('a job failure', () => {
  it('survives a round trip through failedReason', () => {
    const failures = [
      { code: 'etcd.unreachable', message: 'No member answers.', advice: 'Check\nthe network.' },
      { code: 'job.unexpected', message: 'several\nlines: [a] b' },
    ];
    for (const failure of failures) expect(parseFailedReason(formatFailure(failure))).toEqual(failure);
  });

  it('includes the causes in its message and keeps the advice separate', () => {
    const cause = new Error('ENOENT: no such file');
    expect(toJobFailure(new KlosetError('a.b', 'It failed.', { advice: 'Repair it.', cause }))).toEqual({
      code: 'a.b',
      message: 'It failed: ENOENT: no such file',
      advice: 'Repair it.',
    });
    expect(toJobFailure(new Error('odd'))).toEqual({ code: 'job.unexpected', message: 'odd' });
  });

  it('is recognised in the reasons that BullMQ writes', () => {
    expect(parseFailedReason('job stalled more than allowable limit').code).toBe('job.stalled');
    expect(parseFailedReason('child {a}:chunks:1 failed').code).toBe('job.child-failed');
    expect(parseFailedReason('whatever')).toEqual({ code: 'job.unexpected', message: 'whatever' });
  });
});
