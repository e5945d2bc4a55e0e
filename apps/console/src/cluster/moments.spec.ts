import { type CloudEvent } from '@etcd-kloset/client';
import { type Decision, type Job, type Snapshot } from './cluster-data.ts';
import { fateOf, isOfKind, momentsOf } from './moments.ts';

const at = (minute: number): string => `2026-12-21T06:${String(minute).padStart(2, '0')}:00.000Z`;

function snapshot(id: string, minute: number, more: Partial<Snapshot> = {}): Snapshot {
  return { id, time: at(minute), proof: 'proven', store: 'main', warnings: [], ...more } as Snapshot;
}

function event(type: CloudEvent['type'], minute: number, data: object = {}): CloudEvent {
  return { id: `${type}/${minute}`, type, time: at(minute), data } as unknown as CloudEvent;
}

const nothing = { snapshots: [], decisions: [], failed: [], events: [] };

describe('the timeline of a cluster', () => {
  it('has snapshots, failed backups and events, the newest first, and each once', () => {
    const moments = momentsOf({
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
    expect(moments.map(({ word }) => word)).toEqual([
      'Drill passed',
      'Backed up',
      'Backup failed',
      'Backed up',
    ]);
    expect(moments.at(-1)).toMatchObject({ snapshot: { store: 'main' }, decision: { keep: false } });
  });

  it('has the last drill also when its event is forgotten', () => {
    const drill = { snapshot: 'b', at: at(3), passed: false, error: { code: 'x', message: 'Gone.' } };
    expect(momentsOf({ ...nothing, drill })).toMatchObject([{ word: 'Drill failed', text: 'Gone.' }]);
  });

  it('tells once what happened again and again, but no snapshot', () => {
    const error = { code: 'etcd.unreachable', message: 'Nobody answers.' };
    const away = [1, 2, 3].map((minute) => event('cluster.unreachable', minute, { error }));
    const [last, ...rest] = momentsOf({ ...nothing, events: away });
    expect(last).toMatchObject({ time: at(3), count: 3 });
    expect(rest).toEqual([]);
    expect(momentsOf({ ...nothing, snapshots: [snapshot('a', 1), snapshot('b', 2)] })).toHaveLength(2);
  });

  it('shows what went wrong alone', () => {
    const moments = momentsOf({
      ...nothing,
      snapshots: [snapshot('a', 1), snapshot('b', 2, { proof: 'mismatch', proofReason: 'One differs.' })],
    });
    expect(moments.filter((moment) => isOfKind(moment, 'wrong')).map(({ id }) => id)).toEqual(['b']);
  });

  it('counts an alarm of etcd among what went wrong', () => {
    const [moment] = momentsOf({ ...nothing, snapshots: [snapshot('a', 1, { alarms: ['NOSPACE'] })] });
    expect(moment).toMatchObject({ meaning: 'bad', word: 'Backed up, with alarm NOSPACE' });
    expect(isOfKind(moment!, 'wrong')).toBe(true);
  });

  it('says what becomes of a snapshot', () => {
    const decision = {
      keep: true,
      reasons: ['daily', 'newest-proven', 'one-to-come'],
    } as unknown as Decision;
    expect(fateOf(decision)).toBe('daily, newest proven, one-to-come');
    expect(fateOf({ ...decision, keep: false })).toBe('goes next');
    expect(fateOf(undefined)).toBe('');
  });
});
