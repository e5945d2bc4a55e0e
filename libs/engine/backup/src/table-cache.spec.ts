import { openStore } from '@etcd-kloset/kloset';
import { withRequestCounts } from '@etcd-kloset/storage';
import {
  buildBboltFile,
  makeTestStore,
  OTHER_BUCKETS,
  encodeRow,
  ScratchFolder,
} from '@etcd-kloset/snapshot-io/testing';
import { FULL_TABLE_ROWS } from './4-store/store-tables.ts';
import { importFile } from './import/import-file.ts';

describe('the backup after a large first one', () => {
  it('reads no table from the store, because the first backup cached them', async () => {
    const scratch = new ScratchFolder();
    const test = await makeTestStore();
    const counted = withRequestCounts(test.storage);
    const warn = (sentence: string): void => {
      throw new Error(sentence);
    };
    // Enough rows for a table to be written while rows are still being stored.
    const enough = FULL_TABLE_ROWS + 5000;
    const key = Array.from({ length: enough + 10 }, (_, i) =>
      encodeRow({ main: 10 + i, key: `/k/${i % 50}`, value: '' }),
    );
    const backup = async (rows: number, time: string) => {
      const database = buildBboltFile({ ...OTHER_BUCKETS, key: key.slice(0, rows) });
      const { gets, puts } = { gets: counted.counts.get, puts: counted.counts.put };
      const summary = await importFile({
        store: await openStore(counted, { cache: { folder: scratch.folder, warn } }),
        ring: test.ring,
        cluster: 'prod',
        file: scratch.writeNamedFile(`${time}.db`, database),
        time: new Date(time),
        skipHashCheck: true,
      });
      return { summary, gets: counted.counts.get - gets, puts: counted.counts.put - puts };
    };
    try {
      const first = await backup(enough, '2026-05-01T00:00:00Z');
      const second = await backup(enough + 10, '2026-05-01T01:00:00Z');
      expect(second.summary).toMatchObject({ parent: first.summary.id, rows: { new: 10 } });
      // Only `kloset.json`, the cluster's configuration and the next key epoch are requested, because they are never cached.
      expect(second.gets).toBe(3);
      // It writes the new rows, the other buckets, a table and the record.
      expect(second.puts).toBe(4);
    } finally {
      await test.remove();
      scratch.remove();
    }
  });
});
