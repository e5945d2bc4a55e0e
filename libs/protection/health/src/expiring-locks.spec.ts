import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { clusterByName, newTimestampedId } from '@etcd-kloset/kloset';
import { newStore } from '@etcd-kloset/kloset/testing';
import { openStorage, type Storage, StorageError } from '@etcd-kloset/storage';
import { findExpiringLock } from './expiring-locks.ts';

const DAY_MS = 86_400_000;

it('unreadable object locks are reported as expiring once three quarters of their period have passed', async () => {
  const folder = await mkdtemp(path.join(tmpdir(), 'kloset-locks-'));
  const storage = await openStorage(folder);
  try {
    const { store, ring } = await newStore(storage);
    const lock = {
      requestedTerms: { mode: 'compliance', days: 40 },
      getLock: () => Promise.reject(new StorageError('storage.denied', 'Access is denied.', { advice: '' })),
    } as unknown as NonNullable<Storage['lock']>;
    const cluster = clusterByName({ ...store, storage: { ...storage, lock } }, ring, 'prod');
    const findAfter = (days: number) =>
      findExpiringLock(
        cluster,
        { configs: [] },
        newTimestampedId(new Date()),
        new Date(Date.parse(store.created) + days * DAY_MS),
      );
    expect(await findAfter(29)).toBeUndefined();
    expect(await findAfter(31)).toStrictEqual({ until: undefined });
  } finally {
    await storage.close();
    await rm(folder, { recursive: true });
  }
});
