import { type CloudEvent } from '@etcd-kloset/client';
import { describeEvent, typesOf } from './describe-event.ts';

/** In a line, as people read it. */
function said(type: CloudEvent['type'], data: object): string {
  const { meaning, what, more } = describeEvent({ type, data } as CloudEvent);
  return `${meaning}: ${what}${more === undefined ? '' : `, ${more}`}`;
}

const error = { code: 'etcd.unreachable', message: 'Nobody answers', advice: 'Look at the firewall.' };

describe('an event in words', () => {
  it('says which store has copies, and which one they come from', () => {
    const stores = { from: 'main', store: 'offsite' };
    expect(said('copy.completed', { ...stores, bytes: 2000 })).toBe(
      'good: Copied, from main to offsite, 2.0 kB',
    );
    expect(said('copy.lagging', { ...stores, snapshots: 1 })).toBe(
      'soon: Copies lag, offsite lacks 1 snapshot of main',
    );
    expect(said('copy.recovered', stores)).toBe('good: Copies are there again, offsite has those of main');
  });

  it('says how old the newest proven backup is, and how old it may be', () => {
    expect(said('cluster.overdue', { ageMs: 10_800_000, objectiveMs: 7_200_000 })).toBe(
      'bad: Backup overdue, the newest proven one is 3 h old; the objective is 2 h',
    );
    expect(said('cluster.due', { objectiveMs: 7_200_000 })).toBe(
      'soon: Backup due, none is proven yet; the objective is 2 h',
    );
  });

  it('says for how long what was written is not stored', () => {
    expect(said('cluster.behind', { behindMs: 600_000 })).toBe(
      'soon: Not followed, what was written in the last 10 min is not stored',
    );
  });

  it('tells what failed from what somebody ended, and what is proven from what is not', () => {
    expect(said('backup.failed', { error })).toBe(
      'bad: Backup failed, Nobody answers. Look at the firewall.',
    );
    expect(said('backup.failed', { error: { ...error, code: 'backup.cancelled' } })).toBe(
      'none: Backup cancelled',
    );
    const result = { proof: 'unproven', bytes: { stream: 9000, added: 3000 } };
    expect(said('backup.committed', { result })).toBe('soon: Backed up, unproven, 3.0 kB added');
  });

  it('says who read values, and whether Secrets were among them', () => {
    const read = { keys: ['a', 'b'], requestedBy: 'ann' };
    expect(said('values.read', { ...read, masked: true })).toBe('none: Values read, 2 keys by ann');
    expect(said('values.read', { ...read, masked: false })).toBe(
      'none: Values read, 2 keys by ann, with Secrets',
    );
  });

  it('is of a kind, and among what went wrong by what it means; how far each backup is belongs to none', () => {
    expect(typesOf('drills')).toEqual(['drill.passed', 'drill.failed']);
    expect(typesOf('wrong')).toEqual(expect.arrayContaining(['drill.failed', 'cluster.due', 'webhook.dead']));
    expect(typesOf('wrong')).toEqual(expect.arrayContaining(['snapshot.found', 'store.checked']));
    expect(typesOf('wrong')).not.toContain('drill.passed');
    expect(typesOf(undefined)).toEqual(expect.arrayContaining(['drill.passed', 'webhook.dead']));
    expect(typesOf(undefined)).not.toContain('backup.progress');
  });
});
