import {
  describeWith,
  type EtcdClient,
  EtcdCluster,
  fillEtcdWithKubeObjects,
  requireEtcd,
  testedEtcdVersions,
} from '@etcd-kloset/testing';
import { type KeyEntry, type KeyRange } from './key-view.ts';
import { type ClusterView, viewCluster } from './view-cluster.ts';
import { type ViewOptions } from './view-snapshot.ts';

type Numbers = 'createRevision' | 'modRevision' | 'version';

for (const version of testedEtcdVersions()) {
  await describeWith(requireEtcd(version), `a view of a live cluster (etcd ${version})`, () => {
    let cluster: EtcdCluster;
    let etcd: EtcdClient;
    const views: ClusterView[] = [];

    beforeAll(async () => {
      cluster = await EtcdCluster.start({ version, tls: 'mutual', auth: true });
      etcd = await cluster.createClient();
    });
    afterEach(async () => {
      await Promise.all(views.splice(0).map((view) => view.close()));
    });
    afterAll(() => cluster.stop());

    async function view(options?: ViewOptions): Promise<ClusterView> {
      const { cert, key } = cluster.clientCertificate!;
      const tls = { caFile: cluster.certificates!.ca, certFile: cert, keyFile: key };
      const opened = await viewCluster({ endpoints: cluster.endpoints, tls }, options);
      views.push(opened);
      return opened;
    }
    async function all(of: ClusterView, range?: KeyRange): Promise<KeyEntry[]> {
      const entries: KeyEntry[] = [];
      for await (const block of of.entries(range)) entries.push(...block);
      return entries;
    }
    async function readAllValues(of: ClusterView, entries: readonly KeyEntry[]): Promise<string[]> {
      const values: string[] = [];
      await of.readValues(entries, (at, value) => void (values[at] = Buffer.from(value).toString('latin1')));
      return values;
    }

    it('returns the keys and values in etcd, however many and large they are', async () => {
      const lease = await etcd.grantLease(3600);
      for (let from = 0; from < 10_100; from += 100) {
        await etcd.txn(
          Array.from({ length: 100 }, (_, i) => ({ key: `/many/${from + i}`, value: `${from + i}`, lease })),
        );
      }
      // Large values after many small ones make a page exceed the response size limit.
      const large = (i: number): Buffer => Buffer.alloc(1_500_000, i);
      for (let i = 10; i < 22; i++) await etcd.put(`/much/${i}`, large(i));
      await etcd.put(Uint8Array.of(0xff, 0xff, 0x0a), 'last');
      const looked = await view();
      await etcd.put('/many/5', 'later');
      await etcd.delete('/many/6');

      const entries = await all(looked);
      const revision = BigInt(looked.revision);
      const truth = await etcd.range('\0', { rangeEnd: '\0', revision, keysOnly: true });
      // Compare as text, because Jest needs seconds to compare this many objects.
      const formatLine = (
        key: string,
        each: Pick<KeyEntry, 'lease'> & Record<Numbers, number | bigint>,
      ): string => [key, each.createRevision, each.modRevision, each.version, each.lease].join(' ');
      expect(entries.map((each) => formatLine(each.latin1Key, each)).join('\n')).toBe(
        truth.kvs.map((each) => formatLine(each.key.toString('latin1'), each)).join('\n'),
      );

      const wanted = entries.filter((_, i) => i % 3000 !== 3).reverse();
      const wrong: string[] = [];
      let read = 0;
      await looked.readValues(wanted, (at, value) => {
        const { latin1Key } = wanted[at]!;
        const name = latin1Key.split('/').at(-1)!;
        const truly = latin1Key.startsWith('/much/') ? large(Number(name)) : Buffer.from(name);
        if (!truly.equals(value) && latin1Key.startsWith('/')) wrong.push(latin1Key);
        read++;
      });
      expect([read, wrong]).toEqual([wanted.length, []]);
      const below = await all(looked, { prefix: Buffer.from('/much/'), after: Buffer.from('/much/19') });
      expect(below.map(({ latin1Key }) => latin1Key)).toEqual(['/much/20', '/much/21']);
      await etcd.delete('/', '0');
    });

    it('detects the key prefixes of Kubernetes API servers', async () => {
      expect((await view()).kubernetesPrefixes).toEqual([]);
      const { kvs } = await kubernetesRows();
      for (const { key, value } of kvs) {
        await etcd.put(Buffer.concat([Buffer.from('/k8s/prod'), key.subarray('/registry'.length)]), value);
      }
      await etcd.put('/aaa', 'x');
      await etcd.put('/app/x', 'x');
      expect((await view()).kubernetesPrefixes).toEqual(['/k8s/prod/', '/registry/']);
    });

    it('returns the versions of a key with their values', async () => {
      const key = Buffer.from('versions');
      for (const value of ['gone', undefined, 'one', 'two', 'three'])
        await (value === undefined ? etcd.delete(key) : etcd.put(key, value));
      const looked = await view();
      const versions = await looked.listKeyVersions(key);
      expect(versions.map(({ version }) => version)).toEqual([1, 2, 3]);
      expect(await readAllValues(looked, versions)).toEqual(['one', 'two', 'three']);
      expect(await looked.listKeyVersions(Buffer.from('never'))).toEqual([]);
    });

    it('stays at its revision until a compaction, after which only unchanged keys are readable', async () => {
      await etcd.put('moment/a', 'old');
      const then = Number(await etcd.put('moment/b', 'old'));
      await etcd.put('moment/a', 'new');
      const looked = await view({ revision: then });
      const [a, b] = await all(looked, { prefix: Buffer.from('moment/') });
      expect(await readAllValues(looked, [a!, b!])).toEqual(['old', 'old']);

      const now = await etcd.put('moment/c', 'new');
      await etcd.compact(now);
      const gone = { code: 'moment.compacted', retryable: true };
      expect(await readAllValues(looked, [b!])).toEqual(['old']);
      await expect(readAllValues(looked, [a!])).rejects.toMatchObject(gone);
      await expect(all(looked)).rejects.toMatchObject(gone);
      await expect(view({ revision: then })).rejects.toMatchObject(gone);
      await expect(view({ revision: Number(now) + 1 })).rejects.toMatchObject({ code: 'moment.ahead' });
    });

    /** Writes and returns a few objects in the format of Kubernetes. */
    async function kubernetesRows() {
      await fillEtcdWithKubeObjects(etcd, { scale: 0.001 });
      return etcd.range('/registry/', { rangeEnd: '/registry0', limit: 20 });
    }
  });
}
