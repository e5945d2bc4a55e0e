import { type ClusterReading } from '@etcd-kloset/health';
import { type ClusterPlace } from '../store-index/readings.service.ts';
import { ReadingChecks } from './confirm-changes.ts';

const place = (name: string): ClusterPlace => ({ name, store: 'main' });
const checkedAt = (ms: number): { reading: ClusterReading } => ({
  reading: { checkedAt: new Date(ms) } as ClusterReading,
});

describe('the check before a problem opens or closes', () => {
  it('updates only the old readings, and accepts one that cannot be updated', async () => {
    const entries: Record<string, object> = { recent: checkedAt(100), old: checkedAt(99), broken: {} };
    const update = jest.fn(({ name }: ClusterPlace) => {
      entries[name] = name === 'broken' ? { error: 'Access is denied.' } : checkedAt(101);
      return Promise.resolve();
    });
    const checks = new ReadingChecks({ get: ({ name }) => entries[name]!, update });
    expect(await checks.check(Object.keys(entries).map(place), 100, 60_000)).toEqual(new Set());
    expect(update.mock.calls.map(([{ name }]) => name)).toEqual(['old', 'broken']);
  });

  it('names a cluster whose store is slow, and accepts its reading in a later round', async () => {
    let entry = {};
    const checks = new ReadingChecks({ get: () => entry, update: () => new Promise(() => undefined) });
    expect(await checks.check([place('slow')], 100, 1)).toEqual(new Set(['slow']));
    entry = checkedAt(101);
    expect(await checks.check([place('slow')], 200, 1)).toEqual(new Set());
    expect(await checks.check([place('slow')], 300, 1)).toEqual(new Set(['slow']));
  });
});
