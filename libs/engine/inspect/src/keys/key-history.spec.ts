import { type Cluster, clusterByName, listSnapshots, type SnapshotSummary } from '@etcd-kloset/kloset';
import { importFile } from '@etcd-kloset/backup';
import {
  buildEtcdFile,
  makeTestStore,
  ScratchFolder,
  type TestStore,
  type Write,
} from '@etcd-kloset/snapshot-io/testing';
import { readKeyHistory } from './key-history.ts';

let scratch: ScratchFolder;
let test: TestStore;
beforeAll(async () => {
  scratch = new ScratchFolder();
  test = await makeTestStore();
});
afterAll(async () => {
  await test.remove();
  scratch.remove();
});

const clusterFor = (name: string): Cluster => clusterByName(test.cluster.store, test.ring, name);

/** Imports one snapshot per list. Each list holds successive values of `/k`, starting at revision 3. */
async function importSnapshots(
  cluster: string,
  databases: readonly (readonly (string | undefined)[])[],
): Promise<readonly SnapshotSummary[]> {
  for (const [at, values] of databases.entries()) {
    const writes = values.map((value, i): Write => ({ main: i + 3, key: '/k', value }));
    const file = scratch.writeNamedFile(
      `${cluster}-${at}.db`,
      buildEtcdFile([{ main: 2, key: '/a', value: '' }, ...writes]),
    );
    const time = new Date(Date.UTC(2026, 0, at + 1));
    await importFile({
      store: test.cluster.store,
      ring: test.ring,
      cluster,
      file,
      time,
      skipHashCheck: true,
    });
  }
  const { snapshots } = await listSnapshots([clusterFor(cluster)]);
  return snapshots.map(({ summary }) => summary);
}

async function eventsIn(cluster: string, databases: Parameters<typeof importSnapshots>[1]) {
  const summaries = await importSnapshots(cluster, databases);
  const history = await readKeyHistory({ cluster: clusterFor(cluster), summaries }, Buffer.from('/k'));
  const events: unknown[] = [];
  for (const { entry, isBack, until } of history.events) {
    let value: string | undefined;
    if (entry?.isDeleted === false)
      await history.readValues([entry], (_, bytes) => void (value = Buffer.from(bytes).toString()));
    events.push([entry?.modRevision, value, until.time.slice(8, 10), ...(isBack ? ['back'] : [])]);
  }
  return events;
}

it('the history of a key lists a version once, however many snapshots contain it', async () => {
  expect(await eventsIn('steady', [['a'], ['a', 'b', undefined], ['a', 'b', undefined, 'b']])).toEqual([
    [3, 'a', '01'],
    [4, 'b', '02'],
    [5, undefined, '02'],
    [6, 'b', '03'],
  ]);
});

it('the history of a key reports a version that a restore reinstated, and treats a reused revision as a new version', async () => {
  expect(await eventsIn('restored', [['a', 'b'], ['a'], ['a', 'c'], []])).toEqual([
    [3, 'a', '01'],
    [4, 'b', '01'],
    [3, 'a', '02', 'back'],
    [4, 'c', '03'],
    [undefined, undefined, '04'],
  ]);
});
