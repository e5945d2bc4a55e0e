import * as fc from 'fast-check';
import { MinHeap } from './min-heap.ts';

interface Thing {
  value: number;
}

const step = fc.oneof(
  fc.record({ add: fc.nat({ max: 50 }) }),
  fc.record({ grow: fc.nat({ max: 50 }) }),
  fc.constant({ remove: true as const }),
);

describe('MinHeap', () => {
  it('returns its two smallest items while items are added, increased and removed', async () => {
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
        const heap = new MinHeap<Thing>((a, b) => a.value < b.value);
        let model: Thing[] = [];
        for (const each of steps) {
          if ('add' in each) {
            const thing = { value: each.add };
            heap.add(thing);
            model.push(thing);
          } else if (model.length > 0) {
            const least = heap.peekMin()!;
            if ('grow' in each) {
              least.value += each.grow;
              heap.siftDownMin();
            } else {
              heap.removeMin();
              model = model.filter((thing) => thing !== least);
            }
          }
          const sorted = model.map(({ value }) => value).sort((a, b) => a - b);
          expect([heap.size, heap.peekMin()?.value, heap.peekSecondMin()?.value]).toEqual([
            model.length,
            sorted[0],
            sorted[1],
          ]);
        }
      }),
      { numRuns: 50 },
    );
  });
});
