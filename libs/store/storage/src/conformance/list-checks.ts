import assert from 'node:assert/strict';
import { type Storage } from '../storage.ts';
import { type Check, listObjectInfos, listNames } from './check.ts';

async function putObjectsWithNameAsContent(storage: Storage, names: readonly string[]): Promise<void> {
  await Promise.all(names.map((name) => storage.put(name, Buffer.from(name))));
}

export const listChecks: readonly Check[] = [
  {
    title: 'lists nothing for an empty or missing prefix',
    async run({ storage }) {
      assert.deepEqual(await listNames(storage, ''), []);
      assert.deepEqual(await listNames(storage, 'clusters/none/'), []);
      await storage.put('clusters/some/object', Buffer.from('x'));
      assert.deepEqual(await listNames(storage, 'clusters/none/'), []);
      assert.deepEqual(await listNames(storage, 'clusters/some/object/'), []);
    },
  },
  {
    title: 'sorts by the bytes of the full name, across folders',
    async run({ storage }) {
      const sortedNames = [
        'a-b/c',
        'a-z',
        'a.b',
        'a/0',
        'a/b-c',
        'a/b.c',
        'a/b/c',
        'a/b0',
        'a/b_/d',
        'a0',
        'a_/b',
        'aa',
        'b',
      ];
      assert.deepEqual([...sortedNames].sort(), sortedNames);
      await putObjectsWithNameAsContent(storage, [...sortedNames].reverse());
      assert.deepEqual(await listNames(storage, ''), sortedNames);
    },
  },
  {
    title: 'lists objects under the prefix, but not names that only start like it',
    async run({ storage }) {
      await putObjectsWithNameAsContent(storage, [
        'c/ab',
        'c/ab-x/1',
        'c/ab.x',
        'c/abc/1',
        'c/abc/d/2',
        'c/a/1',
        'd/abc/1',
        'c0',
      ]);
      assert.deepEqual(await listNames(storage, 'c/abc/'), ['c/abc/1', 'c/abc/d/2']);
      assert.deepEqual(await listNames(storage, 'c/a/'), ['c/a/1']);
      assert.deepEqual(await listNames(storage, 'c/ab/'), []);
      assert.deepEqual(await listNames(storage, 'c/'), [
        'c/a/1',
        'c/ab',
        'c/ab-x/1',
        'c/ab.x',
        'c/abc/1',
        'c/abc/d/2',
      ]);
    },
  },
  {
    title: 'lists only names that sort after a given name',
    async run({ storage }) {
      const names = ['a-b/c', 'a/0', 'a/b/c', 'a/b/d', 'a/b0', 'a0', 'b/c'];
      await putObjectsWithNameAsContent(storage, names);
      for (const after of [...names, 'a/', 'a/b', 'a/b/', 'a/b/cc', 'z']) {
        const laterNames = names.filter((name) => name > after);
        assert.deepEqual(await listNames(storage, '', { after }), laterNames);
        assert.deepEqual(
          await listNames(storage, 'a/', { after }),
          laterNames.filter((name) => name.startsWith('a/')),
        );
      }
    },
  },
  {
    title: 'lists the same information that stat returns',
    async run({ storage }) {
      await putObjectsWithNameAsContent(storage, ['x/one', 'x/two/three', 'x/two/four-and-more']);
      const listedInfos = await listObjectInfos(storage, 'x/');
      assert.equal(listedInfos.length, 3);
      for (const info of listedInfos) assert.deepEqual({ ...info }, { ...(await storage.stat(info.name)) });
    },
  },
  {
    title: 'lists many objects, each once and in order',
    async run({ testLocation, storage, openClient }) {
      const objectCount = testLocation.many ?? 1050;
      const names = Array.from(
        { length: objectCount },
        (_, index) => `many/${index.toString(16).padStart(64, '0')}`,
      );
      await putObjectsWithNameAsContent(storage, names);
      await storage.put('neighbour', Buffer.from('x'));
      assert.deepEqual(await listNames(await openClient(), 'many/'), names);
      assert.deepEqual(await listNames(storage, ''), [...names, 'neighbour']);
    },
  },
  {
    title: 'allows listings to be abandoned or slow while other requests run',
    async run({ testLocation, storage }) {
      const objectCount = testLocation.crowd ?? 120;
      await putObjectsWithNameAsContent(
        storage,
        Array.from({ length: objectCount }, (_, index) => `l/${index}`),
      );
      // More listings are open than the client has connections, so each must release its connection between
      // objects.
      await Promise.all(
        Array.from({ length: 20 }, async () => {
          let listedCount = 0;
          for await (const info of storage.list('l/')) {
            assert.equal((await storage.get(info.name)).toString(), info.name);
            listedCount += 1;
            if (listedCount === 3) break;
          }
          assert.equal(listedCount, 3);
        }),
      );
      assert.equal((await listNames(storage, 'l/')).length, objectCount);
    },
  },
  {
    title: 'misses no existing object while others are added and deleted',
    async run({ testLocation, storage, openClient }) {
      const objectCount = Math.min(testLocation.crowd ?? 80, 80);
      const keptNames = Array.from({ length: objectCount }, (_, index) => `s/${index}-stays`);
      const namesToDelete = Array.from({ length: objectCount }, (_, index) => `s/${index}-goes`);
      await putObjectsWithNameAsContent(storage, [...keptNames, ...namesToDelete]);
      const otherClient = await openClient();
      const pendingChanges = Promise.all(
        namesToDelete.map(async (name, index) => {
          await otherClient.delete(name);
          await otherClient.put(`s/${index}-comes`, Buffer.from('x'));
        }),
      );
      const listedNames = await listNames(storage, 's/').finally(() => pendingChanges);
      assert.deepEqual(
        listedNames.filter((name) => name.endsWith('stays')),
        [...keptNames].sort(),
      );
      assert.deepEqual(listedNames, [...new Set(listedNames)].sort());
    },
  },
  {
    title: 'names the folders directly below a prefix',
    async run({ storage }) {
      assert.deepEqual(await storage.folders('c/'), []);
      await putObjectsWithNameAsContent(storage, [
        'c/b/1',
        'c/b/2',
        'c/a/x/1',
        'c/file',
        'c-d/e/1',
        'c/a.b/1',
      ]);
      assert.deepEqual(await storage.folders('c/'), ['a', 'a.b', 'b']);
      assert.deepEqual(await storage.folders('c/a/'), ['x']);
      assert.deepEqual(await storage.folders('c/b/'), []);
      assert.deepEqual(await storage.folders(''), ['c', 'c-d']);
    },
  },
];
