import { type Cluster } from '../api/clusters.ts';
import { type Problem } from '../api/problems.ts';
import { groupSharedProblems, type Order, sortClusters, matchesSearch } from './cluster-filters.ts';

function cluster(
  name: string,
  health: object = {},
  status: object = { newestProven: { time: '2026-12-21T11:00:00Z' } },
): Cluster {
  return {
    name,
    store: 'main',
    labels: {},
    status: { ...status, health: { status: 'healthy', warnings: [], ...health } },
  } as unknown as Cluster;
}

describe('the cluster list', () => {
  const clusters = [
    cluster('prod-10'),
    cluster('prod-9'),
    cluster('manual', { status: 'suspended' }, {}),
    cluster('slow', { warnings: [{}] }),
    cluster('wiped', { status: 'unknown' }, { newestProven: { time: '2026-12-21T11:30:00Z' } }),
    cluster('zombie', { status: 'unhealthy' }, { newestProven: { time: '2026-12-18T00:00:00Z' } }),
  ];
  const names = (order?: Order): string[] => sortClusters(clusters, order).map(({ name }) => name);

  it('is sorted by urgency, by name in natural order, or by the age of the last backup', () => {
    expect(names()).toEqual(['zombie', 'wiped', 'slow', 'manual', 'prod-9', 'prod-10']);
    expect(names('name')).toEqual(['manual', 'prod-9', 'prod-10', 'slow', 'wiped', 'zombie']);
    expect(names('backup')).toEqual(['manual', 'zombie', 'prod-9', 'prod-10', 'slow', 'wiped']);
  });

  it('is searched by every word, in the name, the store and the labels', () => {
    const shop = { ...cluster('eu-1'), labels: { team: 'Shop', tier: 'prod' } };
    for (const search of ['', 'EU', 'shop main', 'team=shop prod'])
      expect(matchesSearch(shop, search)).toBe(true);
    for (const search of ['us', 'team=pay', 'eu us']) expect(matchesSearch(shop, search)).toBe(false);
  });
});

describe('groupSharedProblems', () => {
  const problem = (code: string, clusters: string[], more: object = {}): Problem =>
    ({ id: `${code}/${clusters.join()}`, code, clusters, severity: 'critical', ...more }) as Problem;

  it('lists a kind once, and omits consequences and what only one row shows', () => {
    const problems = [
      problem('store.unavailable', ['a']),
      problem('backup.too-old', ['a'], { causedBy: 'store.unavailable/a' }),
      problem('backup.failed', ['b']),
      problem('backup.failed', ['c']),
      problem('drill.failed', ['b']),
      problem('cluster.left-out', ['unlisted']),
    ];
    const clusters = ['a', 'b', 'c'].map((name) =>
      cluster(name, { problems: problems.filter((each) => each.clusters.includes(name)) }),
    );
    expect(groupSharedProblems(problems, clusters).map((group) => group.map(({ id }) => id))).toEqual([
      ['store.unavailable/a'],
      ['backup.failed/b', 'backup.failed/c'],
      ['cluster.left-out/unlisted'],
    ]);
  });
});
