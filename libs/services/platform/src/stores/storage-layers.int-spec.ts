import { mkdtemp, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { openStorage, type Storage } from '@etcd-kloset/storage';
import { conformanceChecks, runCheck, type StoragePlace } from '@etcd-kloset/storage/conformance';
import { createObservedStorage } from './observed-storage.ts';
import { createReopeningStorage } from './reopening-storage.ts';

async function newPlace(): Promise<StoragePlace> {
  const root = await mkdtemp(path.join(tmpdir(), 'kloset-layers-'));
  return {
    address: { url: root },
    open: async () => layered(root),
    readPermissionBits: async (name) => (await stat(path.join(root, name))).mode,
    remove: () => rm(root, { recursive: true, force: true }),
  };
}

async function layered(root: string): Promise<Storage> {
  const storage = createObservedStorage(
    createReopeningStorage(root, () => openStorage(root), fail),
    () => undefined,
  );
  // Capabilities are known once it was opened.
  await storage.folders('');
  return storage;
}

const fail = (error: unknown): never => {
  throw error;
};

const capabilities = { durableFolders: true, exclusivePut: true, readOnlyObjects: true };
const {
  names,
  put,
  'get and stat': reads,
  list,
  delete: deletes,
  'abort and close': ends,
} = conformanceChecks;

/** The large-data checks are not relevant to these layers. */
const checks = [...names, ...put, ...reads, ...list, ...deletes, ...ends].filter(
  ({ title }) => !/many objects|large object/.test(title),
);

describe('an observed and reopening storage', () => {
  it.each(checks)('passes the conformance check: $title', async (check) => {
    await runCheck(check, newPlace, capabilities);
  });
});
