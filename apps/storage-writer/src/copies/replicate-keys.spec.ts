import { replicatesTo } from './replicate-keys.ts';

const stores = (targets: Record<string, string[]>) =>
  Object.fromEntries(Object.entries(targets).map(([name, replicateTo]) => [name, { replicateTo }]));

describe('a search for stores that replicate to each other', () => {
  it('follows chains and terminates on cycles', () => {
    const round = stores({ a: ['b'], b: ['c'], c: ['a'], d: [] });
    expect(replicatesTo(round, 'b', 'a')).toBe(true);
    expect(replicatesTo(round, 'b', 'd')).toBe(false);
  });

  it('finds no path against the direction of a chain', () => {
    const chain = stores({ a: ['b'], b: ['c'], c: [] });
    expect(replicatesTo(chain, 'a', 'c')).toBe(true);
    expect(replicatesTo(chain, 'c', 'a')).toBe(false);
  });
});
