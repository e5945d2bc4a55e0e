import { createHash } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { importFile } from '@etcd-kloset/backup';
import { buildBumpedRow, openSnapshot } from '@etcd-kloset/restore';
import {
  buildBboltFile,
  buildEtcdFile,
  makeTestStore,
  OTHER_BUCKETS,
  encodeRow,
  ScratchFolder,
} from '@etcd-kloset/snapshot-io/testing';
import { type KeyView } from './key-view.ts';
import { viewDataDir, viewFile } from './view-file.ts';
import { viewSnapshot } from './view-snapshot.ts';

let scratch: ScratchFolder;
beforeAll(() => (scratch = new ScratchFolder()));
afterAll(() => scratch.remove());

const database = buildEtcdFile([
  { main: 7, key: '/registry/pods/shop/web', value: 'k8s\0' },
  { main: 8, key: 'b', value: Buffer.alloc(90_000, 'long') },
  { main: 8, sub: 1, key: 'a', value: '' },
]);

async function readAllValues(view: KeyView): Promise<Record<string, string>> {
  const values: Record<string, string> = {};
  for await (const block of view.entries())
    await view.readValues(
      block,
      (at, value) => void (values[block[at]!.latin1Key] = Buffer.from(value).toString()),
    );
  await view.close();
  return values;
}
const expected = { '/registry/pods/shop/web': 'k8s\0', a: '', b: 'long'.repeat(22_500) };

it('a view of a file reads a file from `etcdctl snapshot save`, and warns if its checksum is wrong', async () => {
  const digest = createHash('sha256').update(database).digest();
  const warnings: string[] = [];
  const warn = (sentence: string): void => void warnings.push(sentence);
  const intactFile = scratch.writeNamedFile('sound.db', Buffer.concat([database, digest]));
  expect(await readAllValues(await viewFile(intactFile, { warn }))).toEqual(expected);
  expect(warnings).toEqual([]);
  const other = scratch.writeNamedFile('other.db', Buffer.concat([database, digest.reverse()]));
  expect(await readAllValues(await viewFile(other, { warn }))).toEqual(expected);
  expect(warnings).toEqual([expect.stringContaining('other.db is corrupt')]);
});

it('a view of a file reads any data directory that contains a database', async () => {
  const snap = path.join(scratch.folder, 'moved-aside', 'member', 'snap');
  mkdirSync(snap, { recursive: true });
  writeFileSync(path.join(snap, 'db'), database);
  const view = await viewDataDir(path.join(scratch.folder, 'moved-aside'));
  expect(view).toMatchObject({ revision: 8, compactRevision: 5, kubernetesPrefixes: ['/registry/'] });
  expect(await readAllValues(view)).toEqual(expected);
  await expect(viewDataDir(scratch.folder)).rejects.toMatchObject({ code: 'look.no-data' });
});

it('a view of a file does not list the empty row of a revision bump as a key, in a file or a snapshot', async () => {
  const { key, value } = buildBumpedRow(1_000_000_009);
  const rows = [encodeRow({ main: 7, key: 'a', value: '1' }), [key, value] as const];
  const file = scratch.writeNamedFile('bumped.db', buildBboltFile({ ...OTHER_BUCKETS, key: rows }));
  const test = await makeTestStore();
  const { ring, cluster } = test;
  const { store } = cluster;
  try {
    const { id } = await importFile({ store, ring, cluster: 'prod', file, skipHashCheck: true });
    for (const view of [await viewFile(file), await viewSnapshot(await openSnapshot(store, ring, id))]) {
      expect(view.revision).toBe(1_000_000_009);
      expect(await readAllValues(view)).toEqual({ a: '1' });
    }
  } finally {
    await test.remove();
  }
});

it.each([
  ['a missing file', undefined, 'import.bad-file'],
  ['a text file', Buffer.alloc(9000, 'text'), 'import.bad-file'],
  ['a database of another program', buildBboltFile({ other: [] }), 'import.bad-file'],
  ['half a database', database.subarray(0, database.length / 2), 'import.cut-off'],
])('a view of a file rejects %s', async (name, bytes, code) => {
  const file =
    bytes === undefined ? path.join(scratch.folder, 'absent') : scratch.writeNamedFile(name, bytes);
  await expect(viewFile(file)).rejects.toMatchObject({ code });
});
