import { changeLogObjectName, newTimestampedId } from '../format/object-names.ts';
import { createMemoryStorage } from '../testing/index.ts';
import { countDeletedNewerBackups } from './deleted-backups.ts';

describe('the search for hidden segments before a restore', () => {
  it('covers the replay and the newest backups, and skips the days between them', async () => {
    const storage = createMemoryStorage();
    const cluster = { store: { storage, id: '', created: '' }, id: 'a'.repeat(32) };
    const toMs = (minute: number): number => Date.parse('2026-06-01T00:00:00Z') + minute * 60_000;
    const ids = Array.from({ length: 8000 }, (_, minute) => newTimestampedId(new Date(toMs(minute))));
    for (const id of ids) storage.overwrite(changeLogObjectName(cluster.id, id), Buffer.alloc(1));
    for (const minute of [5, 1400, 4000, 7990]) storage.hide(changeLogObjectName(cluster.id, ids[minute]!));
    const skipped = { fromMs: toMs(1500), untilMs: toMs(7900) };
    expect(await countDeletedNewerBackups(cluster, ids[0]!, undefined, false, skipped)).toBe(3);
    expect(storage.requests).toHaveLength(4);
    expect(await countDeletedNewerBackups(cluster, ids[0]!, undefined)).toBe(4);
  });
});
