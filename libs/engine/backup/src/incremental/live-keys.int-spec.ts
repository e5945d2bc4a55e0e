import { createHash } from 'node:crypto';
import { connectEtcd, type EtcdClient } from '@etcd-kloset/etcd';
import { describeWith, EtcdCluster, requireEtcd } from '@etcd-kloset/testing';
import { getKeyAtIndex, listLiveKeys } from './live-keys.ts';

const KEY_COUNT = 3000;
/** Rows of this size make a page 20 keys long. */
const ROW_BYTES = (64 * 1024 * 1024) / 20;
const PAGE_COUNT = KEY_COUNT / 20;

const hash = (index: number): Buffer => createHash('sha256').update(String(index)).digest();

await describeWith(requireEtcd('3.5'), 'a listing of all keys', () => {
  let etcd: EtcdCluster;
  let client: EtcdClient;
  beforeAll(async () => {
    etcd = await EtcdCluster.start();
    client = await connectEtcd({ endpoints: etcd.endpoints });
  });
  afterAll(async () => {
    client.close();
    await etcd.stop();
  });

  it.each<[string, (index: number) => Buffer]>([
    [
      'Kubernetes keys',
      (i) => Buffer.from(`/registry/${['pods', 'secrets', 'events'][i % 3]}/team-${i % 200}/app-${i}`),
    ],
    ['hexadecimal keys', (i) => Buffer.from(`/vault/${hash(i).toString('hex')}`)],
    ['random bytes', hash],
    [
      'counters after a long prefix',
      (i) => Buffer.from(`${'/folder'.repeat(30)}/${String(i).padStart(12, '0')}`),
    ],
    // These keys are prefixes of each other, and include the lowest and the highest ones.
    [
      'the bytes 0 and 255',
      (i) => Buffer.from(Array.from((i + 2).toString(2).slice(1), (bit) => Number(bit) * 255)),
    ],
  ])('has each of %s once, and makes etcd count only a few pages ahead', async (_, makeKey) => {
    const writer = await etcd.createClient();
    await writer.delete(Buffer.of(0), Buffer.of(0));
    const keys = Array.from({ length: KEY_COUNT }, (_, index) => makeKey(index));
    for (let start = 0; start < KEY_COUNT; start += 100)
      await client.writeIf(
        [],
        keys.slice(start, start + 100).map((key) => ({ key, value: Buffer.of(1) })),
      );
    const revision = await client.linearizableRevision();
    let [requests, countedKeys] = [0, 0];
    const readKeysOnlyPage: EtcdClient['readKeysOnlyPage'] = async (query) => {
      requests++;
      countedKeys += await client.countKeys(revision, query);
      return client.readKeysOnlyPage(query);
    };
    const listed: string[] = [];
    for await (const page of listLiveKeys({ readKeysOnlyPage }, Number(revision), ROW_BYTES, undefined))
      for (let index = 0; index < page.count; index++)
        listed.push(Buffer.from(getKeyAtIndex(page, index)).toString('hex'));
    expect(listed).toEqual(keys.map((key) => key.toString('hex')).sort());
    // With ranges that have no end, etcd would count each key 75 times.
    expect(countedKeys / KEY_COUNT).toBeLessThan(15);
    expect(requests).toBeLessThan(2 * PAGE_COUNT);
  });
});
