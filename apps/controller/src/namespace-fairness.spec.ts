import { interleaveByNamespace, NamespaceBudget } from './namespace-fairness.ts';

describe('fairness between namespaces', () => {
  it('orders items round-robin by namespace', () => {
    expect(interleaveByNamespace(['a1', 'a2', 'a3', 'b1', 'c1', 'c2'], (item) => item[0]!).join()).toBe(
      'a1,b1,c1,a2,c2,a3',
    );
  });

  it('gives each namespace its own budget, which refills up to its limit', () => {
    const budget = new NamespaceBudget(() => 2);
    const take = (namespace: string, now: number): boolean[] =>
      [1, 2, 3].map(() => budget.tryTakeToken(namespace, now));
    expect(take('a', 0)).toEqual([true, true, false]);
    expect(take('b', 0)).toEqual([true, true, false]);
    expect(take('a', 30_000)).toEqual([true, false, false]);
    expect(take('a', 600_000)).toEqual([true, true, false]);
  });
});
