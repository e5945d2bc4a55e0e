import { once } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import { clusterByName } from '../cluster/cluster-folder.ts';
import { createCredentialRing, issueWriterCredential } from '../keys/credential.ts';
import { createMemoryStorage, newStore } from '../testing/index.ts';
import { readUidsDeletedByReverts, recordAccess, withAccessRecord } from './access-records.ts';

describe('withAccessRecord', () => {
  afterEach(() => void jest.useRealTimers());

  it('returns the result of a restore, and cancels the write, if the store never answers', async () => {
    const { store, ring } = await newStore(createMemoryStorage());
    const requests: Promise<unknown>[] = [];
    const storage = createMemoryStorage({
      send: (_, options) => {
        requests.push(once(options!.signal!, 'abort'));
        return new Promise(() => undefined);
      },
    });
    const warn = jest.fn();
    const requestsSent = setImmediate();
    jest.useFakeTimers();
    const cluster = clusterByName({ ...store, storage }, ring, 'prod');
    const result = withAccessRecord(cluster, { action: 'restore', detail: '' }, { warn }, () =>
      Promise.resolve('restored'),
    );
    await requestsSent;
    jest.advanceTimersByTime(10_000);
    expect(await result).toBe('restored');
    expect(await Promise.all(requests)).toHaveLength(1);
    expect(warn).toHaveBeenCalledWith(expect.stringContaining('not recorded in the audit trail'));
  });
});

it('only the owner can record that a revert has deleted an object', async () => {
  const { store, ring, bundle } = await newStore(createMemoryStorage());
  const owner = clusterByName(store, ring, 'prod');
  const writer = { ...owner, ring: createCredentialRing(issueWriterCredential(bundle, 'prod')) };
  const warn = jest.fn();
  await recordAccess(owner, { action: 'delete', detail: '', deletedUids: ['a', 'b'] }, { warn });
  await recordAccess(writer, { action: 'delete', detail: '', deletedUids: ['forged'] }, { warn });
  expect(warn).not.toHaveBeenCalled();
  expect(await readUidsDeletedByReverts(owner, new Date())).toEqual(new Set(['a', 'b']));
});
