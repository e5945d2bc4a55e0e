import { runInNewContext } from 'node:vm';
import { formatMutant, instrument, takeSample } from './mutants.ts';

const SOURCE = 'const [age, limit]: number[] = input;\n\nage! <\n  limit!;\n';

describe('the mutants of a file', () => {
  it('change its result only while they are switched on, and name their place', async () => {
    const { code, mutants } = await instrument(new Map([['a.ts', SOURCE]]));
    const evaluate = (activeMutant?: string): unknown =>
      runInNewContext(code['a.ts']!, { input: [5, 5], __stryker__: { activeMutant } });
    expect(evaluate()).toBe(false);
    expect(mutants.filter(({ id }) => evaluate(id) === true).map(formatMutant)).toContain(
      'a.ts:3:1  age! < limit!  →  age! <= limit!',
    );
  });

  it('are sampled by the seed alone, whatever their order', () => {
    const mutants = Array.from({ length: 50 }, (_, line) => ({
      id: String(line),
      file: 'a.ts',
      line,
      column: 1,
      original: 'a',
      replacement: 'b',
    }));
    const sample = takeSample(mutants, 'one', 5);
    expect(new Set(sample).size).toBe(5);
    expect(takeSample(mutants.toReversed(), 'one', 5)).toEqual(sample);
    expect(takeSample(mutants, 'two', 5)).not.toEqual(sample);
  });
});
