import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { clusterByName, newTimestampedId } from '@etcd-kloset/kloset';
import { newStore, createMemoryStorage } from '@etcd-kloset/kloset/testing';
import { openStorage, type Storage, StorageError } from '@etcd-kloset/storage';
import { readLockEvidence } from './expiring-locks.ts';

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
      readLockEvidence(
        cluster,
        { configs: [] },
        newTimestampedId(new Date()),
        new Date(Date.parse(store.created) + days * DAY_MS),
      ).then(({ expiringLock }) => expiringLock);
    expect(await findAfter(29)).toBeUndefined();
    expect(await findAfter(31)).toStrictEqual({ until: undefined });
  } finally {
    await storage.close();
    await rm(folder, { recursive: true });
  }
});

it('a stored result cannot claim more protection than the real locks give', async () => {
  const clock = { now: new Date('2030-01-01T00:00:00Z') };
  const { store, ring } = await newStore(createMemoryStorage({ clock, lockDays: 30 }));
  const read = (protectedUntil?: string) =>
    readLockEvidence(
      clusterByName(store, ring, 'prod'),
      { configs: [] },
      newTimestampedId(clock.now),
      clock.now,
      { protectedUntil },
    );
  expect(await read()).toEqual({ protectedUntil: null });
  expect(await read('2030-01-20T00:00:00Z')).toEqual({ protectedUntil: '2030-01-20T00:00:00.000Z' });
  expect(await read('2099-01-01T00:00:00Z')).toEqual({ protectedUntil: '2030-02-02T00:00:00.000Z' });
  clock.now = new Date('2030-03-01T00:00:00Z');
  expect(await read('2099-01-01T00:00:00Z')).toEqual({
    protectedUntil: null,
    expiringLock: { until: clock.now.toISOString() },
  });
});
