import { chunkName } from '@etcd-kloset/kloset';
import { putSnapshotWithRandomChunks, type PutSnapshot } from '@etcd-kloset/snapshot-io/testing';
import { StorageError } from '@etcd-kloset/storage';
import { jest } from '@jest/globals';
import { copySnapshot } from './copy-snapshot.ts';
import { planCopy } from './plan-copy.ts';
import { type CopiedStores, makeCopiedStores } from './spec-support/copied-stores.ts';

let stores: CopiedStores;
let first: PutSnapshot;
let chunks: string[];
beforeEach(async () => {
  stores = await makeCopiedStores();
  first = await putSnapshotWithRandomChunks(stores.test, atHour(0), 5);
  chunks = first.needs.flatMap(({ kind, digest }) =>
    kind === 'chunk' ? chunkName(stores.test.cluster.id, digest) : [],
  );
  await copy(first);
});
afterEach(() => stores.remove());

const atHour = (hour: number): string => new Date(Date.UTC(2026, 10, 24, 19 + hour)).toISOString();
const backUp = (hour: number) => putSnapshotWithRandomChunks(stores.test, atHour(hour), 0, first.needs);
const copy = ({ id }: PutSnapshot) =>
  copySnapshot(stores.from, stores.to, { cluster: stores.test.cluster.id, snapshot: id });

async function corrupt(name: string): Promise<void> {
  const bytes = Buffer.from(await stores.to.storage.get(name));
  bytes[bytes.length - 1]! ^= 1;
  await stores.to.storage.delete(name);
  await stores.to.storage.put(name, bytes);
}

it('the copies of a day read each reused chunk of the target once', async () => {
  const get = jest.spyOn(stores.to.storage, 'get');
  for (const hour of [1, 2, 7, 13, 20, 24]) await copy(await backUp(hour));
  const readChunks = get.mock.calls.map(([name]) => name).filter((name) => chunks.includes(name));
  expect(readChunks.sort()).toEqual(chunks.toSorted());
});

it('a copy replaces a corrupt chunk of the target, and fails for as long as it may not', async () => {
  await corrupt(chunks[0]!);
  const refusal = jest
    .spyOn(stores.to.storage, 'delete')
    .mockRejectedValue(new StorageError('storage.denied', 'Access is denied.'));
  for (const hour of [24, 25])
    await expect(copy(await backUp(hour))).rejects.toMatchObject({ code: 'copy.target-damaged' });
  refusal.mockRestore();
  await copy(await backUp(26));
  expect(await stores.to.storage.get(chunks[0]!)).toEqual(await stores.from.storage.get(chunks[0]!));
});

it('a plan reports that it may not read the chunks of the target', async () => {
  const get = stores.to.storage.get.bind(stores.to.storage);
  jest
    .spyOn(stores.to.storage, 'get')
    .mockImplementation((name, ...rest) =>
      chunks.includes(name) ? Promise.reject(new StorageError('storage.denied', 'No.')) : get(name, ...rest),
    );
  const onSkipped = jest.fn();
  const options = { minReadBackBytes: Infinity, onSkipped };
  const { present } = await planCopy(stores.from, stores.to, stores.test.cluster.id, [first.id], options);
  expect(present).toEqual([first.id]);
  expect(onSkipped.mock.calls).toEqual([[expect.stringContaining('were not verified')]]);
});
