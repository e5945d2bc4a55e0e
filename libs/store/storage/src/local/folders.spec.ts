import * as fc from 'fast-check';
import { createCoalescingFolderFlush } from './folders.ts';

/** Fake flushes that finish only when the test calls `end`. */
function slowFlushes(): {
  flush: (folder: string) => Promise<void>;
  begun: string[];
  end: (error?: Error) => void;
} {
  const begun: string[] = [];
  const running: PromiseWithResolvers<undefined>[] = [];
  return {
    begun,
    flush: async (folder) => {
      begun.push(folder);
      const end = Promise.withResolvers<undefined>();
      running.push(end);
      await end.promise;
    },
    end: (error) => {
      const next = running.shift()!;
      if (error === undefined) next.resolve(undefined);
      else next.reject(error);
    },
  };
}

const settle = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

describe('createCoalescingFolderFlush', () => {
  it('makes callers that arrive during a flush share the next flush', async () => {
    const { flush, begun, end } = slowFlushes();
    const sync = createCoalescingFolderFlush(flush);
    const done: string[] = [];
    const ask = (who: string): Promise<void> => sync('a').then(() => void done.push(who));
    const all = [ask('first'), ask('second'), ask('third'), ask('fourth')];
    await settle();
    expect(begun).toEqual(['a']);
    end();
    await settle();
    expect(done).toEqual(['first']);
    expect(begun).toEqual(['a', 'a']);
    end();
    await Promise.all(all);
    expect(done).toEqual(['first', 'second', 'third', 'fourth']);
    expect(begun).toEqual(['a', 'a']);
  });

  it('flushes different folders at the same time', async () => {
    const { flush, begun, end } = slowFlushes();
    const sync = createCoalescingFolderFlush(flush);
    const both = [sync('a'), sync('b')];
    await settle();
    expect(begun).toEqual(['a', 'b']);
    end();
    end();
    await Promise.all(both);
  });

  it('rejects only the callers that shared a failed flush', async () => {
    const { flush, end } = slowFlushes();
    const sync = createCoalescingFolderFlush(flush);
    const results = Promise.allSettled([sync('a'), sync('a'), sync('a')]);
    await settle();
    end(new Error('first'));
    await settle();
    const late = sync('a');
    end();
    await settle();
    end();
    await late;
    expect((await results).map(({ status }) => status)).toEqual(['rejected', 'fulfilled', 'fulfilled']);
  });

  it('resolves each call only after a flush that started after the call', async () => {
    await fc.assert(
      fc.property(fc.array(fc.boolean(), { maxLength: 40 }), async (steps) => {
        const { flush, begun, end } = slowFlushes();
        let ended = 0;
        const sync = createCoalescingFolderFlush(flush);
        const asked: Promise<boolean>[] = [];
        for (const isAsking of steps) {
          if (isAsking) {
            const before = begun.length;
            asked.push(sync('a').then(() => ended > before));
          } else if (ended < begun.length) {
            ended += 1;
            end();
          }
          await settle();
        }
        while (ended < begun.length) {
          ended += 1;
          end();
          await settle();
        }
        expect((await Promise.all(asked)).every(Boolean)).toBe(true);
      }),
      { numRuns: 40 },
    );
  });
});
