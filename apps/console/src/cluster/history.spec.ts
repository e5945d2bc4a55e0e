import { type CloudEvent } from '@etcd-kloset/client';
import { type Job } from '../jobs/pipeline-queries.ts';
import { type Decision, type Snapshot } from './cluster-queries.ts';
import { describeRetentionDecision, matchesFilter, buildHistory } from './history.ts';

const at = (minute: number): string => `2026-12-21T06:${String(minute).padStart(2, '0')}:00.000Z`;

function snapshot(id: string, minute: number, more: Partial<Snapshot> = {}): Snapshot {
  return { id, time: at(minute), proof: 'proven', store: 'main', warnings: [], ...more } as Snapshot;
}

function event(type: CloudEvent['type'], minute: number, data: object = {}): CloudEvent {
  return { id: `${type}/${minute}`, type, time: at(minute), data } as unknown as CloudEvent;
}

const nothing = { snapshots: [], decisions: [], failed: [], events: [] };

describe('the history of a cluster', () => {
  it('lists snapshots, failed backups and events once each, newest first', () => {
    const entries = buildHistory({
      snapshots: [snapshot('b', 20), snapshot('a', 10), snapshot('a', 10, { store: 'second' })],
      decisions: [{ id: 'a', keep: false, reasons: [] } as unknown as Decision],
      failed: [
        { id: 'job', state: 'failed', finishedAt: at(15), error: { code: 'x', message: 'No.' } } as Job,
      ],
      events: [
        event('backup.failed', 15),
        event('backup.committed', 20),
        event('drill.passed', 30, { snapshot: 'b', recoveryMs: 2000 }),
      ],
      drill: { snapshot: 'b', at: at(30), passed: true },
    });
    expect(entries.map(({ title }) => title)).toEqual([
      'Drill passed',
      'Backed up',
      'Backup failed',
      'Backed up',
    ]);
    expect(entries.at(-1)).toMatchObject({ snapshot: { store: 'main' }, decision: { keep: false } });
  });

  it('includes the last drill after its event has expired', () => {
    const drill = { snapshot: 'b', at: at(3), passed: false, error: { code: 'x', message: 'Gone.' } };
    expect(buildHistory({ ...nothing, drill })).toMatchObject([{ title: 'Drill failed', text: 'Gone.' }]);
  });

  it('collapses repeated events, but never snapshots', () => {
    const error = { code: 'etcd.unreachable', message: 'No endpoint answered.' };
    const unreachableEvents = [1, 2, 3].map((minute) => event('cluster.unreachable', minute, { error }));
    const [last, ...rest] = buildHistory({ ...nothing, events: unreachableEvents });
    expect(last).toMatchObject({ time: at(3), count: 3 });
    expect(rest).toEqual([]);
    expect(buildHistory({ ...nothing, snapshots: [snapshot('a', 1), snapshot('b', 2)] })).toHaveLength(2);
  });

  it('can be filtered to problems', () => {
    const entries = buildHistory({
      ...nothing,
      snapshots: [snapshot('a', 1), snapshot('b', 2, { proof: 'mismatch', proofReason: 'One differs.' })],
    });
    expect(entries.filter((entry) => matchesFilter(entry, 'problems')).map(({ id }) => id)).toEqual(['b']);
  });

  it('treats an etcd alarm as a problem', () => {
    const [entry] = buildHistory({ ...nothing, snapshots: [snapshot('a', 1, { alarms: ['NOSPACE'] })] });
    expect(entry).toMatchObject({ tone: 'error', title: 'Backed up, with alarm NOSPACE' });
    expect(matchesFilter(entry!, 'problems')).toBe(true);
  });

  it('names the retention rules that keep a snapshot', () => {
    const decision = {
      keep: true,
      reasons: ['daily', 'newest-proven', 'future-reason'],
    } as unknown as Decision;
    expect(describeRetentionDecision(decision)).toBe('daily, newest verified, future-reason');
    expect(describeRetentionDecision({ ...decision, keep: false })).toBe('expired');
    expect(describeRetentionDecision(undefined)).toBe('');
  });
});
