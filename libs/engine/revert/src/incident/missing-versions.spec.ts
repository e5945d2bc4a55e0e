import { buildCatalog, segment, snapshot } from '../spec-support/build-catalog.ts';
import { build } from '../spec-support/plan-in-cluster.ts';
import { type StoredWrite, viewWrites } from '../spec-support/view-writes.ts';
import { withHistory } from './history.ts';
import { readObjectChanges } from './object-changes.ts';
import { resolvePeriod } from './period.ts';

const put = (revision: number, name: string, metadata = {}): StoredWrite => [
  revision,
  `configmaps/shop/${name}`,
  build('ConfigMap', name, metadata, { revision }),
];

it('an object gets a caveat only if a gap may hide a version after the restored one', async () => {
  const writes: StoredWrite[] = [
    ...['deleted', 'once', 'twice', 'logged', 'later'].map((name) => put(10, name)),
    put(10, 'status', { generation: 1 }),
    [11, 'configmaps/shop/logged'],
    [13, 'configmaps/shop/deleted'],
    ...['once', 'twice', 'created'].map((name) => put(14, name)),
    put(15, 'twice'),
    ...[16, 17].map((revision) => put(revision, 'status', { generation: 2 })),
    [21, 'configmaps/shop/later'],
  ];
  const catalog = buildCatalog(
    [snapshot(10, 0), snapshot(20, 600)],
    [segment(10, [1, 2]), segment(20, [601])],
  );
  const { changes } = await withHistory(
    resolvePeriod(catalog, { from: 10, to: 21 }),
    (_, revision, work) => work(viewWrites(writes, revision)),
    (history) =>
      readObjectChanges(history, {
        prefixes: ['/registry/'],
        namespaces: [],
        kinds: [],
        names: [],
        labels: [],
        authors: [],
      }),
  );
  const caveat = expect.stringContaining('revisions 12..20') as string;
  expect(changes).toHaveLength(7);
  expect(Object.fromEntries(changes.map(({ place, caveat }) => [place.name, caveat]))).toEqual({
    deleted: caveat,
    twice: caveat,
  });
});
