import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { assertSameBytes, type Check, listNames, assertRejectsWithCode } from './check.ts';

const invalidNames = [
  '',
  '/',
  '.',
  '..',
  '/a',
  'a/',
  'a//b',
  '../a',
  'a/../b',
  'a/./b',
  '.hidden',
  'a/.tmp',
  'a.',
  'a./b',
  'A',
  'a b',
  'a\\b',
  'a:b',
  'a\nb',
  'a\0b',
  'é',
  'a%2fb',
  '-a',
  'a'.repeat(129),
  Array.from({ length: 60 }, () => 'abcdefgh').join('/'),
];

const longestValidNames = [
  'a'.repeat(128),
  Array.from({ length: 4 }, (_, at) => String(at).repeat(at === 0 ? 125 : 128)).join('/'),
];

export const nameChecks: readonly Check[] = [
  {
    title: 'rejects invalid names in every operation and stores nothing',
    async run({ storage }) {
      for (const name of invalidNames) {
        await assertRejectsWithCode('storage.bad-name', storage.put(name, Buffer.from('x')));
        await assertRejectsWithCode('storage.bad-name', storage.get(name));
        await assertRejectsWithCode('storage.bad-name', storage.stat(name));
        await assertRejectsWithCode('storage.bad-name', storage.delete(name));
      }
      assert.deepEqual(await listNames(storage, ''), []);
    },
  },
  {
    title: 'rejects a prefix that is invalid or does not end with a slash',
    async run({ storage }) {
      for (const prefix of ['a', 'a/b', '/', '../', 'a//', 'A/', './']) {
        await assertRejectsWithCode('storage.bad-name', listNames(storage, prefix));
        await assertRejectsWithCode('storage.bad-name', storage.folders(prefix));
      }
    },
  },
  {
    title: 'supports every allowed character and the maximum name lengths',
    async run({ storage }) {
      const names = [
        ...longestValidNames,
        'clusters/00ff/chunks/' + 'ab'.repeat(32),
        'keys/alice-0123456789abcdef.age',
        'kloset.json',
        '0._-z/9_',
      ];
      for (const name of names) assert.equal(await storage.put(name, Buffer.from(name)), 'created');
      for (const name of names) assert.equal((await storage.get(name)).toString(), name);
      assert.deepEqual(await listNames(storage, ''), names.sort());
    },
  },
];

const mebibyte = 1024 * 1024;

export const putChecks: readonly Check[] = [
  {
    title: 'claims the capabilities that are expected of it',
    run({ storage, capabilities }) {
      assert.deepEqual({ ...storage.capabilities }, { ...capabilities });
      return Promise.resolve();
    },
  },
  {
    title: 'has a URL with no password in it',
    run({ storage }) {
      assert.match(storage.url, /^[a-z][a-z0-9+.-]+:/);
      assert.doesNotMatch(storage.url, /:[^/@]*@/);
      return Promise.resolve();
    },
  },
  {
    title: 'returns a new object immediately, to the same client and to others',
    async run({ storage, openClient }) {
      const bytes = randomBytes(100_000);
      assert.equal(await storage.put('some/where/object', bytes), 'created');
      assertSameBytes(await storage.get('some/where/object'), bytes, 'the object');
      assertSameBytes(
        await (await openClient()).get('some/where/object'),
        bytes,
        'the object for another client',
      );
    },
  },
  {
    title: 'joins parts in order, whatever their number, size and place in memory',
    async run({ storage }) {
      const wholeObject = randomBytes(300_000);
      const parts: Uint8Array[] = [];
      for (let offset = 0, partSize = 0; offset < wholeObject.byteLength; offset += partSize) {
        partSize = Math.min(parts.length % 3 === 0 ? 0 : parts.length % 97, wholeObject.byteLength - offset);
        parts.push(new Uint8Array(wholeObject.buffer, wholeObject.byteOffset + offset, partSize));
      }
      assert.ok(parts.length > 3000);
      assert.equal(await storage.put('parts', parts), 'created');
      assertSameBytes(await storage.get('parts'), wholeObject, 'the object');
    },
  },
  {
    title: 'does not modify the buffers of the caller',
    async run({ storage }) {
      const bytes = randomBytes(10_000);
      const originalBytes = Buffer.from(bytes);
      await storage.put('a', bytes);
      await storage.put('a', [bytes.subarray(0, 1), bytes.subarray(1)]);
      assertSameBytes(bytes, originalBytes, 'the parts');
    },
  },
  {
    title: 'keeps empty objects',
    async run({ storage }) {
      assert.equal(await storage.put('none', []), 'created');
      assert.equal(await storage.put('zero', new Uint8Array(0)), 'created');
      assert.equal((await storage.get('none')).byteLength, 0);
      assert.equal((await storage.stat('zero'))?.size, 0);
      assert.equal(await storage.put('zero', Buffer.from('x')), 'exists');
      assert.equal((await storage.get('zero')).byteLength, 0);
    },
  },
  {
    title: 'keeps a large object whole',
    async run({ storage }) {
      // The object is larger than any backend reads or writes in one call.
      const parts = Array.from({ length: 24 }, () => randomBytes(mebibyte));
      assert.equal(await storage.put('large', parts), 'created');
      assert.equal((await storage.stat('large'))?.size, 24 * mebibyte);
      assertSameBytes(await storage.get('large'), Buffer.concat(parts), 'the large object');
      const range = { offset: 17 * mebibyte - 5, length: 10 };
      const expected = Buffer.concat([parts[16]!.subarray(-5), parts[17]!.subarray(0, 5)]);
      assertSameBytes(await storage.get('large', range), expected, 'a range of it');
    },
  },
  {
    title: 'never overwrites an existing object, for any client',
    async run({ storage, openClient }) {
      const otherClient = await openClient();
      assert.equal(await storage.put('taken', Buffer.from('first')), 'created');
      for (const client of [storage, otherClient]) {
        for (const text of ['second, and longer', '1', 'third', '', 'FIRST']) {
          assert.equal(await client.put('taken', Buffer.from(text)), 'exists');
          assert.equal((await storage.get('taken')).toString(), 'first');
        }
      }
    },
  },
  {
    title: 'stores objects without permission to write them',
    needs: ['readOnlyObjects'],
    async run({ testLocation, storage }) {
      await storage.put('sealed', Buffer.from('x'));
      assert.ok(
        testLocation.readPermissionBits,
        'the location must provide readPermissionBits, because the backend claims readOnlyObjects',
      );
      assert.equal((await testLocation.readPermissionBits('sealed')) & 0o777, 0o444);
    },
  },
];

/** Servers may round times to the second, and file system timestamps lag behind the clock by one tick. */
const clockToleranceMs = 2000;

export const readChecks: readonly Check[] = [
  {
    title: 'reports not-found for a missing object at any depth',
    async run({ storage }) {
      await storage.put('a/b', Buffer.from('x'));
      for (const name of ['c', 'a/c', 'c/d', 'a/bc', 'a/b.x', 'a/b/c']) {
        await assertRejectsWithCode('storage.not-found', storage.get(name));
        await assertRejectsWithCode('storage.not-found', storage.get(name, { offset: 0, length: 0 }));
        assert.equal(await storage.stat(name), undefined);
      }
    },
  },
  {
    title: 'reads ranges at the start, middle and end, including empty ones',
    async run({ storage }) {
      const bytes = randomBytes(10_000);
      await storage.put('object', bytes);
      const ranges = [
        [0, 1],
        [0, 100],
        [4321, 1234],
        [9999, 1],
        [9000, 1000],
        [0, 10_000],
        [0, 0],
        [500, 0],
        [10_000, 0],
      ] as const;
      for (const [offset, length] of ranges) {
        const expected = bytes.subarray(offset, offset + length);
        assertSameBytes(await storage.get('object', { offset, length }), expected, `${offset}+${length}`);
      }
    },
  },
  {
    title: 'refuses a range that does not lie wholly inside the object',
    async run({ storage }) {
      await storage.put('object', randomBytes(100));
      await storage.put('empty', []);
      const ranges = [
        [0, 101],
        [99, 2],
        [100, 1],
        [101, 0],
        [1000, 10],
        [-1, 1],
        [0, -1],
        [0.5, 1],
        [0, Number.NaN],
        [0, Infinity],
      ] as const;
      for (const [offset, length] of ranges) {
        await assertRejectsWithCode('storage.bad-range', storage.get('object', { offset, length }));
      }
      await assertRejectsWithCode('storage.bad-range', storage.get('empty', { offset: 0, length: 1 }));
    },
  },
  {
    title: 'rejects a read that exceeds maxBytes',
    async run({ storage }) {
      await storage.put('object', randomBytes(1000));
      await assertRejectsWithCode('storage.too-large', storage.get('object', undefined, { maxBytes: 999 }));
      await assertRejectsWithCode(
        'storage.too-large',
        storage.get('object', { offset: 0, length: 11 }, { maxBytes: 10 }),
      );
      assert.equal((await storage.get('object', undefined, { maxBytes: 1000 })).byteLength, 1000);
      assert.equal((await storage.get('object', { offset: 5, length: 10 }, { maxBytes: 10 })).byteLength, 10);
    },
  },
  {
    title: 'gives each caller a buffer of its own',
    async run({ storage }) {
      await storage.put('object', Buffer.from('unchanged'));
      (await storage.get('object')).fill(0);
      assert.equal((await storage.get('object')).toString(), 'unchanged');
    },
  },
  {
    title: 'reports the size of an object, and a modification time that matches its clock',
    async run({ storage }) {
      const beforePutMs = (await storage.now()).getTime();
      await storage.put('a/object', randomBytes(12_345));
      const afterPutMs = (await storage.now()).getTime();
      const info = await storage.stat('a/object');
      assert.ok(info);
      assert.equal(info.name, 'a/object');
      assert.equal(info.size, 12_345);
      const modifiedMs = info.modified.getTime();
      assert.ok(modifiedMs >= beforePutMs - clockToleranceMs && modifiedMs <= afterPutMs + clockToleranceMs);
      assert.ok(afterPutMs >= beforePutMs);
    },
  },
];

export const deleteChecks: readonly Check[] = [
  {
    title: 'removes an object for every client and leaves its neighbours',
    async run({ storage, openClient }) {
      const otherClient = await openClient();
      for (const name of ['d/a', 'd/ab', 'd/a-b', 'e']) await storage.put(name, Buffer.from(name));
      await otherClient.stat('d/a');
      await storage.delete('d/a');
      await assertRejectsWithCode('storage.not-found', otherClient.get('d/a'));
      assert.equal(await storage.stat('d/a'), undefined);
      assert.deepEqual(await listNames(otherClient, ''), ['d/a-b', 'd/ab', 'e']);
    },
  },
  {
    title: 'succeeds when deleting a missing object',
    async run({ storage }) {
      await storage.put('a', Buffer.from('x'));
      await storage.delete('b');
      await storage.delete('c/d/e');
      await storage.delete('a/b');
      await storage.delete('a');
      await storage.delete('a');
      assert.deepEqual(await listNames(storage, ''), []);
    },
  },
  {
    title: 'allows a deleted name to be reused',
    async run({ storage }) {
      await storage.put('d/a', Buffer.from('old'));
      await storage.delete('d/a');
      assert.equal(await storage.put('d/a', Buffer.from('new')), 'created');
      assert.equal((await storage.get('d/a')).toString(), 'new');
    },
  },
  {
    title: 'deletes many at once',
    async run({ testLocation, storage }) {
      const names = Array.from({ length: testLocation.crowd ?? 120 }, (_, at) => `m/${at}`);
      await Promise.all(names.map((name) => storage.put(name, Buffer.from(name))));
      await Promise.all([...names, ...names].map((name) => storage.delete(name)));
      assert.deepEqual(await listNames(storage, ''), []);
    },
  },
];
