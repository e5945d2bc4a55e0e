import { readdirSync } from 'node:fs';
import path from 'node:path';
import {
  buildBboltFile,
  type Buckets,
  buildEtcdFile,
  makeTestStore,
  OTHER_BUCKETS,
  encodeRow,
  ScratchFolder,
  type TestStore,
} from '@etcd-kloset/snapshot-io/testing';
import { openSnapshot, computeExpectedHashKV, restoreToFile } from '@etcd-kloset/restore';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { importFile } from '../import/import-file.ts';

describe('a revision bump in the restored file', () => {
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

  async function stored(name: string, file: Buffer): Promise<OpenedSnapshot> {
    const { store } = test.cluster;
    const options = { store, ring: test.ring, cluster: name, skipHashCheck: true };
    const { id } = await importFile({ ...options, file: scratch.writeNamedFile(`${name}.db`, file) });
    return openSnapshot(store, test.ring, id, name);
  }
  const written = (): string[] => readdirSync(scratch.folder).filter((name) => name.includes('out'));
  const output = (): string => path.join(scratch.folder, 'out.db');

  it('is rejected for an opaque snapshot, and nothing is written', async () => {
    const key: Buckets[string] = [[Buffer.from('no revision'), Buffer.from('x')]];
    const snapshot = await stored('opaque', buildBboltFile({ ...OTHER_BUCKETS, key }));
    expect(snapshot.summary.encoding).toBe('opaque');
    const refused = { code: 'restore.opaque', advice: expect.stringContaining('etcdutl') as string };
    await expect(restoreToFile(snapshot, output(), { bumpRevision: 5 })).rejects.toMatchObject(refused);
    await expect(computeExpectedHashKV(snapshot, 0)).rejects.toMatchObject({ code: 'restore.opaque' });
    expect(written()).toEqual([]);
  });

  it('is rejected if etcd could not start from the file, or the amount is invalid', async () => {
    const writes = [{ main: 5, key: '/k', value: 'v' }];
    const { meta: _, ...others } = OTHER_BUCKETS;
    const headless = await stored('headless', buildBboltFile({ ...others, key: writes.map(encodeRow) }));
    const whole = await stored('whole', buildEtcdFile(writes));
    for (const [snapshot, bumpRevision] of [
      [headless, 5],
      [whole, Number.MAX_SAFE_INTEGER],
      [whole, -1],
      [whole, 0.5],
    ] as const) {
      const restoring = restoreToFile(snapshot, output(), { bumpRevision });
      await expect(restoring).rejects.toMatchObject({ code: 'restore.bad-bump' });
    }
    expect(written()).toEqual([]);
  });
});
