import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { openStorage, type Storage } from '@etcd-kloset/storage';
import { captureErrorCode } from '../spec-support/malformed-bytes.ts';
import { createStore, openStore, type KeyFile } from './open-store.ts';

const id = (digit: string): string => digit.repeat(32);
const keyFile = (name: string): KeyFile => ({
  name: `keys/${name}-0123456789abcdef.age`,
  bytes: Buffer.from(`key of ${name}`),
});

let folder = '';
let storage: Storage;
beforeEach(async () => {
  folder = await mkdtemp(path.join(tmpdir(), 'kloset-store-'));
  storage = await openStorage(folder);
});
afterEach(async () => {
  await storage.close();
  await rm(folder, { recursive: true });
});

async function names(): Promise<string[]> {
  const all: string[] = [];
  for await (const { name } of storage.list('')) all.push(name);
  return all;
}

describe('a store', () => {
  it('is created with its key files and can then be opened', async () => {
    const made = await createStore(storage, id('a'), [keyFile('one'), keyFile('two')], new Date(0));
    expect(made).toMatchObject({ id: id('a'), created: '1970-01-01T00:00:00.000Z' });
    expect(await openStore(storage)).toMatchObject({ id: made.id, created: made.created });
    expect(await names()).toEqual([
      'keys/one-0123456789abcdef.age',
      'keys/two-0123456789abcdef.age',
      'kloset.json',
    ]);
  });

  it('writes kloset.json last, and cannot be opened without it', async () => {
    const order: string[] = [];
    const watched: Storage = {
      ...storage,
      put: (name, parts) => {
        order.push(name);
        return storage.put(name, parts);
      },
    };
    await createStore(watched, id('a'), [keyFile('one'), keyFile('two')]);
    expect(order.at(-1)).toBe('kloset.json');
    await storage.delete('kloset.json');
    expect(await captureErrorCode(() => openStore(storage))).toBe('store.not-a-store');
  });

  it('is not created over an existing store or its cluster folders', async () => {
    await createStore(storage, id('a'), [keyFile('one')]);
    const before = await storage.get('kloset.json');
    expect(await captureErrorCode(() => createStore(storage, id('b'), [keyFile('two')]))).toBe(
      'store.exists',
    );
    expect((await storage.get('kloset.json')).equals(before)).toBe(true);
    expect(await names()).toEqual(['keys/one-0123456789abcdef.age', 'kloset.json']);

    await storage.delete('kloset.json');
    await storage.put(`clusters/${id('c')}/config/00000001`, Buffer.from('x'));
    expect(await captureErrorCode(() => createStore(storage, id('b'), [keyFile('two')]))).toBe(
      'store.exists',
    );
  });

  it('is created once by concurrent calls, and only the winner’s key files remain', async () => {
    const makers = ['a', 'b', 'c', 'd'];
    const results = await Promise.allSettled(
      makers.map((each) => createStore(storage, id(each), [keyFile(each)])),
    );
    const won = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
    expect(won).toHaveLength(1);
    for (const result of results)
      if (result.status === 'rejected') expect(result.reason).toMatchObject({ code: 'store.exists' });
    const winner = won[0]!.id[0]!;
    expect((await openStore(storage)).id).toBe(id(winner));
    expect(await names()).toEqual([`keys/${winner}-0123456789abcdef.age`, 'kloset.json']);
  });

  it('is created successfully if the last write is retried after a lost response', async () => {
    const forgetful: Storage = {
      ...storage,
      put: async (name, parts) => {
        await storage.put(name, parts);
        return storage.put(name, parts);
      },
    };
    await createStore(forgetful, id('a'), [keyFile('one')]);
    expect(await names()).toEqual(['keys/one-0123456789abcdef.age', 'kloset.json']);
  });

  it('removes its key files if creation fails, and reports those that it cannot remove', async () => {
    const full: Storage = {
      ...storage,
      put: (name, parts) =>
        name.startsWith('keys/one') ? storage.put(name, parts) : Promise.reject(new Error(`full at ${name}`)),
    };
    await expect(createStore(full, id('a'), [keyFile('one')])).rejects.toThrow('full at kloset.json');
    expect(await names()).toEqual([]);
    await expect(createStore(full, id('a'), [keyFile('one'), keyFile('two')])).rejects.toThrow(
      'full at keys',
    );
    expect(await names()).toEqual([]);
    full.delete = () => Promise.reject(new Error('locked until 2027'));
    const left: string[] = [];
    await expect(
      createStore(full, id('a'), [keyFile('one')], undefined, (sentence) => left.push(sentence)),
    ).rejects.toThrow('full at kloset.json');
    expect(left).toEqual(['keys/one-0123456789abcdef.age was left behind: locked until 2027']);
  });

  it('keeps its key files if the failed write of kloset.json may have succeeded', async () => {
    const broken: Storage = {
      ...storage,
      put: async (name, parts) => {
        await storage.put(name, parts);
        if (name === 'kloset.json') throw new Error('no answer');
        return 'created';
      },
    };
    await expect(createStore(broken, id('a'), [keyFile('one')])).rejects.toThrow('no answer');
    expect(await names()).toEqual(['keys/one-0123456789abcdef.age', 'kloset.json']);
    await storage.delete('kloset.json');
    let asked = 0;
    const silent: Storage = {
      ...broken,
      stat: (name) =>
        asked++ === 0 ? storage.stat(name) : Promise.reject(new Error('no answer to this either')),
    };
    await expect(createStore(silent, id('a'), [keyFile('two')])).rejects.toThrow('no answer');
    expect(await names()).toContain('keys/two-0123456789abcdef.age');
  });

  it('cannot be opened if kloset.json is missing or invalid', async () => {
    expect(await captureErrorCode(() => openStore(storage))).toBe('store.not-a-store');
    await storage.put('other.json', Buffer.from('{}'));
    expect(await captureErrorCode(() => openStore(storage))).toBe('store.not-a-store');
    await storage.put('kloset.json', Buffer.from('{}'));
    expect(await captureErrorCode(() => openStore(storage))).toBe('object.rotten');
  });

  it('does not read an oversized kloset.json', async () => {
    await storage.put('kloset.json', Buffer.alloc(100_000, ' '));
    expect(await captureErrorCode(() => openStore(storage))).toBe('object.rotten');
  });
});
