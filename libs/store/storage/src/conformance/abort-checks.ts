import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { type Check, assertSameBytes, listNames, assertRejectsWithCode } from './check.ts';

export const abortChecks: readonly Check[] = [
  {
    title: "does nothing when aborted beforehand, and rejects with the signal's reason",
    async run({ storage }) {
      await storage.put('there', Buffer.from('x'));
      const reason = new Error('enough');
      const signal = AbortSignal.abort(reason);
      const isAbortReason = (error: unknown): boolean => error === reason;
      await assert.rejects(storage.put('new', Buffer.from('x'), { signal }), isAbortReason);
      await assert.rejects(storage.get('there', undefined, { signal }), isAbortReason);
      await assert.rejects(storage.stat('there', { signal }), isAbortReason);
      await assert.rejects(storage.folders('', { signal }), isAbortReason);
      await assert.rejects(storage.delete('there', { signal }), isAbortReason);
      await assert.rejects(async () => {
        for await (const info of storage.list('', { signal })) assert.fail(info.name);
      }, isAbortReason);
      assert.deepEqual(await listNames(storage, ''), ['there']);
    },
  },
  {
    title: 'leaves the whole object or nothing when aborted in the middle of a put',
    async run({ storage }) {
      const part = randomBytes(1024 * 1024);
      const parts = Array.from({ length: 12 }, () => part);
      const wholeObject = Buffer.concat(parts);
      let abortedCount = 0;
      for (let round = 0; round < 4; round += 1) {
        const controller = new AbortController();
        const name = `round-${round}`;
        const pendingPut = storage.put(name, parts, { signal: controller.signal });
        const abortTimer = setTimeout(() => controller.abort(), round * 4);
        try {
          await pendingPut;
          assertSameBytes(await storage.get(name), wholeObject, name);
        } catch (error) {
          assert.equal(error, controller.signal.reason);
          // A server that had already received the whole object may have kept it.
          const wasNameFree = (await storage.put(name, part)) === 'created';
          assertSameBytes(await storage.get(name), wasNameFree ? part : wholeObject, name);
          abortedCount += 1;
        } finally {
          clearTimeout(abortTimer);
        }
      }
      assert.ok(abortedCount > 0, 'no put was aborted in time');
    },
  },
  {
    title: 'finishes running operations on close, rejects later ones, and can be closed twice',
    async run({ storage, openClient }) {
      const pendingPuts = Promise.all(
        Array.from({ length: 50 }, (_, index) => storage.put(`p/${index}`, Buffer.from('x'))),
      );
      const otherClient = await openClient();
      try {
        await storage.close();
        assert.equal((await listNames(otherClient, 'p/')).length, 50);
      } finally {
        await pendingPuts;
      }
      assert.deepEqual([...new Set(await pendingPuts)], ['created']);
      await assertRejectsWithCode('storage.closed', storage.put('late', Buffer.from('x')));
      await assertRejectsWithCode('storage.closed', storage.get('p/1'));
      await assertRejectsWithCode('storage.closed', storage.stat('p/1'));
      await assertRejectsWithCode('storage.closed', listNames(storage, ''));
      await assertRejectsWithCode('storage.closed', storage.folders(''));
      await assertRejectsWithCode('storage.closed', storage.delete('p/1'));
      await assertRejectsWithCode('storage.closed', storage.now());
      await storage.close();
    },
  },
];
