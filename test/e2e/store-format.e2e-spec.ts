import { readdirSync, readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import {
  chunkName,
  clusterByName,
  epochAnnouncementName,
  createOwnerRing,
  planRepair,
  putSegment,
  SegmentWriter,
  repair,
  rotateKeys,
  type RowChunk,
  tableName,
} from '@etcd-kloset/kloset';
import { joinSegmentsNow } from '@etcd-kloset/kloset/testing';
import { backupCluster, importFile } from '@etcd-kloset/backup';
import { openSnapshot } from '@etcd-kloset/restore';
import {
  describeWith,
  EtcdCluster,
  requireEtcd,
  requireStoreFormatPython,
  RestoredEtcd,
  run,
} from '@etcd-kloset/testing';
import { toRow, writeEtcdFile } from './support/etcd-file.ts';
import { makeTestStore, type TestStore } from './support/test-store.ts';

const DOCS = path.resolve(import.meta.dirname, '../../docs');
const RELEASED = path.resolve(import.meta.dirname, '../released');
const formats = readdirSync(RELEASED).filter((name) => name.startsWith('format-'));

interface JsonOutput {
  readonly id: string;
  readonly encoding: string;
  readonly statusHash?: number;
  readonly hashKV?: readonly number[];
  readonly rows?: number;
}

/**
 * The Python reader shares no code with the product, so it verifies that the documented format is correct.
 */
await describeWith(requireStoreFormatPython(), 'the reference reader docs/store-format.py', (python) => {
  const read = async (...words: string[]): Promise<string[]> => {
    const { stdout } = await run(python, [path.join(DOCS, 'store-format.py'), ...words]);
    return stdout.trim().split('\n');
  };
  const reported = async (...words: string[]): Promise<JsonOutput[]> =>
    (await read(...words)).map((line) => JSON.parse(line) as JsonOutput);

  it.each(formats)(
    'computes the recorded hashes of every snapshot in a released store: %s',
    async (format) => {
      const at = (name: string): string => path.join(RELEASED, format, name);
      const { snapshots } = JSON.parse(readFileSync(at('expected.json'), 'utf8')) as {
        snapshots: {
          snapshot: string;
          encoding: string;
          rows: number;
          statusHash: number;
          hashKV: number | null;
        }[];
      };
      const found = await reported(at('store'), '--identity-file', at('identity.txt'));
      expect(found).toHaveLength(snapshots.length);
      for (const { snapshot, encoding, rows, statusHash, hashKV } of snapshots) {
        expect(found).toContainEqual(
          expect.objectContaining(
            encoding === 'opaque'
              ? { id: snapshot, encoding }
              : { id: snapshot, encoding, rows, statusHash, hashKV: hashKV === null ? [] : [hashKV] },
          ),
        );
      }
    },
  );

  it('reproduces the example values in the format reference', async () => {
    const at = (name: string): string => path.join(RELEASED, 'format-1', name);
    const page = readFileSync(path.join(DOCS, 'reference/store-format.md'), 'utf8').replaceAll(/\s+/g, ' ');
    const id = /`--steps` for the snapshot `([^`]+)`/.exec(page)![1]!;
    const steps = (await read(at('store'), '--passphrase-file', at('passphrase'), id, '--steps')).slice(
      0,
      -1,
    );
    expect(steps).toHaveLength(9);
    for (const step of steps) {
      const [name, value] = step.split(': ') as [string, string];
      const shown = new RegExp(`\\| ${name} +\\|[^|]*\\| \`([0-9a-f]+)(…?)\``).exec(page);
      expect(shown).not.toBeNull();
      expect(shown![2] === '…' ? value.slice(0, shown![1]!.length) : value).toBe(shown![1]);
    }
  });

  describe('reads a store written by this version', () => {
    let at: TestStore;
    const file = (name: string): string => path.join(at.folder, name);
    const owner = (): string[] => [at.storeFolder, '--passphrase-file', file('passphrase')];
    beforeAll(async () => {
      at = await makeTestStore();
      // UTF-16 with a byte order mark, as PowerShell writes files.
      await writeFile(file('passphrase'), '\ufeffopen sesame\r\n', 'utf16le');
    });
    afterAll(() => at.remove());

    /** Returns the reader's description of a snapshot, and the snapshot's keys and values. */
    async function readContent(
      id: string,
      ...words: string[]
    ): Promise<{ about: JsonOutput[]; content: Record<string, string> }> {
      const about = await reported(...owner(), id, '--keys', file(id), ...words);
      const lines = readFileSync(file(id), 'utf8').trim().split('\n');
      const content = lines.map((line) => {
        const { key, value } = JSON.parse(line) as { key: string; value: string };
        return [Buffer.from(key, 'base64').toString(), Buffer.from(value, 'base64').toString()];
      });
      return { about, content: Object.fromEntries(content) as Record<string, string> };
    }

    it('with rows in a non-canonical encoding', async () => {
      const value = Buffer.from('v');
      // The protobuf fields are in reverse order: value, then key.
      const message = Buffer.from('2a036f6464' + '0a036f6464', 'hex');
      await writeEtcdFile(file('odd.db'), [
        { revision: 2, key: 'a', value },
        { revision: 3, key: 'b', value },
        { revision: 4, key: 'odd', value: Buffer.alloc(0), message },
        { revision: 5, key: 'a', value: undefined },
      ]);
      const { store, owner: ring } = at;
      const { id, statusHash } = await importFile({ store, ring, cluster: 'odd', file: file('odd.db') });
      const { about, content } = await readContent(id);
      expect(about).toMatchObject([{ encoding: 'rows', rows: 4, statusHash }]);
      expect(content).toEqual({ b: 'v', odd: 'odd' });
    });

    it('with rotated keys, if an owner has announced them', async () => {
      const rotated = await makeTestStore();
      try {
        const bundle = await rotateKeys(rotated.store, rotated.bundle);
        const value = Buffer.from('v');
        await writeEtcdFile(file('rotated.db'), [{ revision: 2, key: 'a', value }]);
        const ring = createOwnerRing(bundle);
        await importFile({ store: rotated.store, ring, cluster: 'prod', file: file('rotated.db') });
        const words = [rotated.storeFolder, '--passphrase-file', file('passphrase')];
        expect(await reported(...words)).toMatchObject([{ rows: 1 }]);
        // Announce different keys for the same epoch number.
        await rotated.store.storage.delete(epochAnnouncementName(2));
        await rotateKeys(rotated.store, rotated.bundle);
        await expect(reported(...words)).rejects.toThrow('has keys that nobody announced');
      } finally {
        await rotated.remove();
      }
    });

    it('with a change log', async () => {
      const writes = [
        { revision: 2, key: 'a', value: Buffer.from('one') },
        { revision: 3, key: 'b', value: Buffer.from('two') },
        { revision: 4, key: 'a', value: undefined },
      ];
      const rows = writes.map(toRow);
      const stretch = { etcdCluster: 'cdf818194e3a8c32', after: 1, to: 4 };
      const times: [number, number][] = [[4, 1_795_548_700]];
      const cluster = clusterByName(at.store, at.owner, 'followed');
      const raw = {
        bytes: Buffer.concat(rows.flat()),
        lengths: Uint32Array.from(rows, ([key, value]) => key.length + value.length),
        tombstones: Uint8Array.from(writes, ({ value }) => (value === undefined ? 1 : 0)),
      };
      const time = new Date();
      const follow = (): Promise<string> => putSegment(cluster, { ...stretch, times }, raw, time);
      const expected = (id: string): readonly unknown[] => [
        {
          format: 1,
          id,
          ...stretch,
          times,
          last: expect.stringMatching(/^[0-9a-f]{32}$/) as string,
          crc: expect.any(Number) as number,
          lastCrc: expect.any(Number) as number,
          rowBytes: expect.any(Number) as number,
          rowCrcs: expect.stringMatching(/^\S{16}$/) as string,
          chunk: expect.stringMatching(/^[0-9a-f]{64}$/) as string,
          rows: 3,
        },
        ...writes.map(({ revision, key, value }) => ({
          revision: [revision, 0],
          key: Buffer.from(key).toString('base64'),
          ...(value === undefined ? { deleted: true } : { value: value.toString('base64') }),
        })),
      ];
      const ids = [await follow()];
      expect(await reported(...owner(), '--followed')).toEqual(expected(ids[0]!));
      ids.push(await follow());
      await joinSegmentsNow(cluster);
      expect(await reported(...owner(), '--followed')).toEqual(ids.sort().flatMap(expected));
      const recent = await new SegmentWriter({ rollsUp: true }).put(
        cluster,
        { description: { ...stretch, times }, rows: raw },
        time,
      );
      expect(await reported(...owner(), '--followed')).toEqual([...ids, recent].sort().flatMap(expected));
    });

    it('with a repaired table and a repaired chunk', async () => {
      const value = Buffer.from('v');
      const rows = [2, 3, 4, 5].map((revision) => ({ revision, key: `key-${revision}`, value }));
      await writeEtcdFile(file('all.db'), rows);
      await writeEtcdFile(file('rest.db'), rows.slice(1));
      const { store, owner: ring } = at;
      const backUp = (name: string) => importFile({ store, ring, cluster: 'mended', file: file(name) });
      const { id, statusHash } = await backUp('all.db');
      await backUp('rest.db');
      const { cluster, snapshotMap } = await openSnapshot(store, ring, id);
      const [{ digest, table }] = snapshotMap.rowChunks as [RowChunk];
      await store.storage.delete(tableName(cluster.id, table));
      await repair(await planRepair(store, ring));
      expect(await reported(...owner(), id)).toMatchObject([{ rows: 4, statusHash }]);
      await store.storage.delete(chunkName(cluster.id, digest));
      await backUp('all.db');
      await repair(await planRepair(store, ring));
      expect(await reported(...owner(), id)).toMatchObject([{ rows: 4, statusHash }]);
    });

    it('with backups of a live cluster, and writes a file that etcd starts from', async () => {
      const tools = await requireEtcd();
      const cluster = await EtcdCluster.start();
      try {
        const client = await cluster.createClient();
        // Write enough rows for a B+ tree with two levels of branch pages.
        for (let i = 0; i < 500; i += 20)
          await client.txn(
            Array.from({ length: 20 }, (_, k) => ({ key: `key-${k}`, value: `value ${i + k} `.repeat(150) })),
          );
        await client.compact(3n, true);
        const { store, owner: ring } = at;
        const connection = { endpoints: cluster.endpoints };
        const backUp = () =>
          backupCluster({ store, ring, cluster: 'live', connection, fullEveryMs: 86_400_000 });
        const { id: full } = await backUp();
        await client.delete('key-3');
        await client.put('leased', 'for a while', await client.grantLease(3600));
        // This backup is an incremental snapshot.
        const summary = await backUp();
        expect(summary).toMatchObject({ proof: 'proven', basis: { full } });
        const { about, content } = await readContent(summary.id, '--output', file('restored.db'));
        expect(about).toMatchObject([
          { statusHash: summary.statusHash, hashKV: summary.hashKV.map(({ hash }) => hash) },
        ]);
        expect(Object.keys(content)).toHaveLength(20);
        expect(content).toMatchObject({ leased: 'for a while', 'key-9': 'value 489 '.repeat(150) });
        const restored = await RestoredEtcd.fromFile(tools, file('restored.db'));
        try {
          expect((await restored.client.hashKV(BigInt(summary.revision))).hash).toBe(summary.hashKV[0]!.hash);
        } finally {
          await restored.stop();
        }
      } finally {
        await cluster.stop();
      }
    });
  });
});
