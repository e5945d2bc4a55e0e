import { createHash } from 'node:crypto';
import { describeWith, EtcdCluster, requireEtcd } from '@etcd-kloset/testing';
import { type EtcdClient } from './client.ts';
import { connectEtcd } from './connect-etcd.ts';
import { getKeyAtIndex, readRangeInPages } from './range-pages.ts';

const KEY_COUNT = 3000;
const PAGE_KEYS = 20;

const hash = (index: number): Buffer => createHash('sha256').update(String(index)).digest();

await describeWith(requireEtcd('3.5'), 'a listing of keys', () => {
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
    const listed: string[] = [];
    for await (const page of readRangeInPages({}, async (part) => {
      requests++;
      countedKeys += await client.countKeys(revision, part);
      return client.readKeysOnlyPage({ ...part, limit: PAGE_KEYS });
    }))
      for (let index = 0; index < page.count; index++)
        listed.push(Buffer.from(getKeyAtIndex(page, index)).toString('hex'));
    const sortedKeys = keys.map((key) => key.toString('hex')).sort();
    expect(listed).toEqual(sortedKeys);
    // With ranges that have no end, etcd would count each key 75 times.
    expect(countedKeys / KEY_COUNT).toBeLessThan(15);
    expect(requests).toBeLessThan((2 * KEY_COUNT) / PAGE_KEYS);

    const [key, rangeEnd] = [1001, 1490].map((index) => Buffer.from(sortedKeys[index]!, 'hex'));
    const listedInRange: string[] = [];
    for await (const page of readRangeInPages({ key, rangeEnd }, (part) =>
      client.readKeyValuePage({ ...part, limit: PAGE_KEYS }),
    ))
      listedInRange.push(...page.keys.map((each) => Buffer.from(each.key).toString('hex')));
    expect(listedInRange).toEqual(sortedKeys.slice(1001, 1490));
  });
});
