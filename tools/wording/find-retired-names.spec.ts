import { applyExceptions, findRetiredNames } from './find-retired-names.ts';

const find = (...lines: string[]): string[] =>
  findRetiredNames('a.ts', lines.join('\n')).map(({ line, found }) => `${line}: ${found}`);

describe('findRetiredNames', () => {
  it('reports retired words in variables, parameters, functions, types and members', () => {
    const lines = [
      'const MAX_MOMENTS = 1, [isSound] = [], { a: standIn, ...rotten } = b;',
      'function sealChunk(keeperKey: string) {}',
      'interface RPOObjective { toldBy: string }',
      'class A { #held = 0; mendRows() {} }',
    ];
    expect(find(...lines)).toEqual([
      ...['1: MAX_MOMENTS', '1: isSound', '1: standIn', '1: rotten', '2: sealChunk', '2: keeperKey'],
      ...['3: RPOObjective', '3: toldBy', '4: #held', '4: mendRows'],
    ]);
  });

  it('reports an adjective only if it has no noun', () => {
    expect(find('let wanted, wantedChunks, wholeSeconds;')).toEqual(['1: wanted']);
  });

  it('ignores parts of words, and names that are only used', () => {
    const lines = [
      "import { SealJob } from './a.ts';",
      'const { sealed } = { sound: job.keeperKey, seal() {} };',
      'let closeAll, evictOldest, outstanding;',
    ];
    expect(find(...lines)).toEqual([]);
  });
});

describe('applyExceptions', () => {
  const released = { keeperKey: ['keys/'] };
  const apply = (...files: string[]): ReturnType<typeof applyExceptions> =>
    applyExceptions(
      files.flatMap((file) => findRetiredNames(file, 'let keeperKey, sealedRows;')),
      released,
    );

  it('allows a released name only in its paths', () => {
    const { violations, unusedExceptions } = apply('keys/a.ts', 'new/a.ts');
    expect(violations.map(({ file, found }) => `${file} ${found}`)).toEqual([
      'keys/a.ts sealedRows',
      'new/a.ts keeperKey',
      'new/a.ts sealedRows',
    ]);
    expect(unusedExceptions).toEqual([]);
  });

  it('reports the exceptions that nothing needs any more', () => {
    expect(apply('new/a.ts').unusedExceptions).toEqual(['keeperKey in keys/']);
  });
});
