import { connectEtcd, type EtcdClient } from '@etcd-kloset/etcd';
import { readMainRevision } from '@etcd-kloset/mvcc';
import {
  describeWith,
  ETCD_VERSIONS,
  EtcdCluster,
  requireEtcd,
  type EtcdClient as Writer,
} from '@etcd-kloset/testing';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Row, readAllBucketsAndRows } from '@etcd-kloset/snapshot-io/testing';
import { detectWatchGaps } from './watch-gaps.ts';

/** The shortest lease TTL that these members grant, in seconds. */
const LEASE_TTL = 2;

/** The key that is written last. */
const END = 'the end';

/** Generates the same random numbers in every run. */
function numbers(): (below: number) => number {
  let state = 7;
  return (below) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((state / 2 ** 32) * below);
  };
}

for (const version of ETCD_VERSIONS) {
  await describeWith(requireEtcd(version), `the rows from a watch of etcd ${version}`, () => {
    const next = numbers();
    let cluster: EtcdCluster;
    let writer: Writer;
    let client: EtcdClient;

    beforeAll(async () => {
      cluster = await EtcdCluster.start({ version, flags: ['--election-timeout=1000'] });
      writer = await cluster.createClient();
      client = await connectEtcd({ endpoints: cluster.endpoints });
    });

    afterAll(async () => {
      client.close();
      await cluster.stop();
    });

    const key = (): string => `/registry/thing-${next(2) === 0 ? next(12) : next(300)}`;
    const value = (): Buffer => Buffer.alloc(next(20) === 0 ? 1_000_000 : next(400), next(256));

    /** Writes transactions with many keys, single and range deletions, and revoked leases. */
    async function live(steps: number): Promise<void> {
      for (let step = 0; step < steps; step++) {
        const what = next(8);
        if (what < 3) await writer.put(key(), value());
        else if (what < 4) await writer.delete(key());
        else if (what < 5) await writer.delete(`/registry/thing-${next(10)}`, `/registry/thing-${next(10)}z`);
        else if (what < 7) {
          const keys = new Set(Array.from({ length: 1 + next(100) }, key));
          await writer.txn(
            [...keys].map((each) =>
              next(4) === 0 ? { delete: each } : { key: each, value: Buffer.alloc(next(400), step) },
            ),
          );
        } else {
          const lease = await writer.grantLease(3600);
          await writer.txn(Array.from({ length: 5 }, (_, i) => ({ key: `leased-${i}`, value: '', lease })));
          await writer.revokeLease(lease);
        }
      }
    }

    /** Collects all rows by their key, until the row of {@link END} arrives. */
    async function follow(): Promise<Map<string, Buffer>> {
      const all = new Map<string, Buffer>();
      for await (const { rows, gap } of detectWatchGaps(client.watch({ from: 2n }), 2n)) {
        expect(gap).toBeUndefined();
        for (const row of rows) all.set(Buffer.from(row.key).toString('hex'), Buffer.from(row.value));
        if ([...rows].some((row) => Buffer.from(row.value).includes(END))) break;
      }
      return all;
    }

    /** The bucket `key` of the member's own file. */
    async function snapshot(): Promise<readonly Row[]> {
      const blobs: Uint8Array[] = [];
      const [member] = await client.members();
      await client.streamSnapshot(member!, (blob) => void blobs.push(blob));
      return readAllBucketsAndRows(Buffer.concat(blobs).subarray(0, -32)).find(({ name }) => name === 'key')!
        .rows;
    }

    it('equal the rows in its database, byte for byte', async () => {
      const atOnce = follow();
      const lease = await writer.grantLease(LEASE_TTL);
      await writer.txn(['a', 'b', 'c'].map((each) => ({ key: `ending/${each}`, value: each, lease })));
      await live(150);
      // This watch starts late, so it receives the history in large, fragmented responses.
      const later = follow();
      await live(50);
      while ((await writer.range('ending/', { rangeEnd: 'ending0' })).count > 0) await sleep(50);
      const { revision } = await writer.status();
      const compacted = revision - 40n;
      await Promise.all([live(50), writer.compact(compacted, true).then(() => writer.defragment())]);
      await writer.put(END, '');

      const stored = await snapshot();
      for (const followed of await Promise.all([atOnce, later])) {
        const keys = [...followed.keys()];
        expect(keys).toEqual(keys.toSorted());
        const keyAsHex = ([key]: Row): string => Buffer.from(key).toString('hex');
        expect(stored.filter((row) => followed.get(keyAsHex(row))?.equals(row[1]) !== true)).toEqual([]);
        const isThere = (key: Uint8Array): boolean => readMainRevision(key, 0) > Number(compacted);
        const kept = keys.filter((key) => isThere(Buffer.from(key, 'hex')));
        expect(kept).toEqual(stored.filter(([key]) => isThere(key)).map(keyAsHex));
        expect(kept.length).toBeGreaterThan(100);
      }
    });
  });
}
