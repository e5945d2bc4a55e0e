import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { Worker } from 'node:worker_threads';
import { jest } from '@jest/globals';
import { addEpoch, createCredentialRing, issueWriterCredential, createOwnerRing } from '@etcd-kloset/kloset';
import {
  bindStorageMethods,
  buildEtcdFile,
  makeTestStore,
  ScratchFolder,
  type TestStore,
} from '@etcd-kloset/snapshot-io/testing';
import { openSnapshot, restoreToFile, streamSnapshot } from '@etcd-kloset/restore';
import { importFile } from '../import/import-file.ts';

let scratch: ScratchFolder;
let test: TestStore;
let file: Buffer;
let listening: jest.SpiedFunction<Worker['on']>;
beforeAll(async () => {
  scratch = new ScratchFolder();
  test = await makeTestStore();
  const writes = Array.from({ length: 10_000 }, (_, i) => ({
    main: 10 + i,
    key: `/k/${i % 100}`,
    value: Buffer.alloc(400, i),
  }));
  await importFile({
    store: test.cluster.store,
    ring: test.ring,
    cluster: 'prod',
    file: scratch.writeNamedFile('some.db', buildEtcdFile(writes)),
    skipHashCheck: true,
  });
  const snapshot = await openSnapshot(test.cluster.store, test.ring, 'latest');
  const target = path.join(scratch.folder, 'restored.db');
  await restoreToFile(snapshot, target);
  file = readFileSync(target);
});
beforeEach(() => (listening = jest.spyOn(Worker.prototype, 'on')));
afterEach(() => jest.restoreAllMocks());
afterAll(async () => {
  await test.remove();
  scratch.remove();
});

const open = (signal?: AbortSignal, store = test.cluster.store) =>
  streamSnapshot(store, test.ring, 'latest', 'prod', signal);
/** Counts the threads still in use. Threads that have exited or are idle have no message listener. */
const running = (): number =>
  [...new Set(listening.mock.contexts as Worker[])].filter(
    (thread) => thread.threadId !== -1 && thread.listenerCount('message') > 0,
  ).length;

describe('a streamed snapshot', () => {
  it('equals the file that a restore writes, and the receiver may keep its parts', async () => {
    const { summary, size, parts } = await open();
    const all: Uint8Array[] = [];
    // Collect all parts before reading any, to detect reused buffers.
    for await (const part of parts) all.push(part);
    const bytes = Buffer.concat(all);
    expect(bytes.equals(file)).toBe(true);
    expect(size).toBe(file.length);
    expect(summary).toMatchObject({ cluster: 'prod', rows: { total: 10_000 } });
    expect(hash('sha256', bytes.subarray(0, -32))).toBe(bytes.subarray(-32).toString('hex'));
    expect(running()).toBe(0);
  });

  it('releases its threads when it is read only partly or not at all', async () => {
    const left = await open();
    for await (const part of left.parts) {
      expect(part.length).toBeGreaterThan(0);
      break;
    }
    expect(running()).toBe(0);
    const unread = await open();
    await unread.close();
    await unread.close();
    expect(running()).toBe(0);
  });

  it('rejects with the abort reason, before or during the stream', async () => {
    const reason = new Error('the client has gone');
    await expect(open(AbortSignal.abort(reason))).rejects.toBe(reason);
    const controller = new AbortController();
    const { parts } = await open(controller.signal);
    const reading = (async () => {
      for await (const part of parts) if (part.length > 0) controller.abort(reason);
    })();
    await expect(reading).rejects.toBe(reason);
    expect(running()).toBe(0);
  });

  it('can be aborted while the store does not answer', async () => {
    const reason = new Error('the client has gone');
    const controller = new AbortController();
    const asked = Promise.withResolvers<undefined>();
    const storage = {
      ...bindStorageMethods(test.storage),
      get: () => {
        asked.resolve(undefined);
        return new Promise<never>(() => undefined);
      },
    };
    const opening = open(controller.signal, { ...test.cluster.store, storage });
    opening.catch(() => undefined);
    await asked.promise;
    controller.abort(reason);
    await expect(opening).rejects.toBe(reason);
    expect(running()).toBe(0);
  });

  it('is rejected without the owner key, or if the snapshot does not exist', async () => {
    const { store } = test.cluster;
    const writer = createCredentialRing(issueWriterCredential(test.bundle));
    await expect(streamSnapshot(store, writer, 'latest', 'prod')).rejects.toMatchObject({
      code: 'key.needs-owner',
    });
    await expect(streamSnapshot(store, test.ring, '1999', 'prod')).rejects.toMatchObject({
      code: 'snapshot.not-found',
    });
    // Old snapshots can still be opened after a key rotation.
    const old = await streamSnapshot(store, createOwnerRing(addEpoch(test.bundle)), 'latest', undefined);
    await old.close();
    expect(running()).toBe(0);
  });
});
