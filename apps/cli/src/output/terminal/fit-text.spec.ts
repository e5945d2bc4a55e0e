import { execFileSync } from 'node:child_process';
import { formatShellCommand, formatTable } from '@etcd-kloset/errors';
import * as fc from 'fast-check';
import { fitText, measureTerminal } from './fit-text.ts';

const fit = (text: string, width = 40): string => fitText(text, { text: width, table: width });

/** Returns the arguments that the commands of a script receive from bash. */
function readArguments(script: string): string[] {
  return execFileSync('bash', ['-c', `kubectl() { printf '%s\\0' "$@"; }\n${script}`], {
    encoding: 'utf8',
  }).split('\0');
}

describe('text in a terminal', () => {
  it('continues below its label, list marker or first line', () => {
    const words = 'one two three four five six seven eight nine';
    expect(
      fit([`warning: ${words}`, `  1. ${words}`, `  ok  etcd  ${words}`, `# ${words}`].join('\n')).split(
        '\n',
      ),
    ).toEqual([
      ...['warning: one two three four five six', '  seven eight nine'],
      ...['  1. one two three four five six seven', '     eight nine'],
      ...['  ok  etcd  one two three four five six', '            seven eight nine'],
      ...['# one two three four five six seven', '# eight nine'],
    ]);
  });

  it('gives a command its own lines, and keeps an option with its value', () => {
    expect(fit('  2. To undo: etcd-kloset recover --undo --ssh cp1,cp2,cp3').split('\n')).toEqual([
      '  2. To undo:',
      '       etcd-kloset recover --undo \\',
      '         --ssh cp1,cp2,cp3',
    ]);
    expect(fit('    etcd-kloset recover --undo --ssh cp1,cp2,cp3')).toBe(
      '    etcd-kloset recover --undo \\\n      --ssh cp1,cp2,cp3',
    );
    expect(fit('Run `etcd-kloset repair --store /srv/backups --yes`, and check.').split('\n')).toEqual([
      'Run',
      '    etcd-kloset repair \\',
      '      --store /srv/backups --yes',
      '  and check.',
    ]);
  });

  it('does not change what a pasted command receives', async () => {
    const word = fc.string({ unit: fc.constantFrom(...Array.from(`ab-- '"\\$()#|\n`)), maxLength: 14 });
    const commands = (await fc.sample(fc.array(word, { minLength: 6, maxLength: 12 }), { numRuns: 300 })).map(
      (words) => formatShellCommand(['kubectl', ...words]),
    );
    const script = [
      ...commands,
      `kubectl $(echo one two three four five six seven) "$(echo "a  b" c d e f g h i j k l m)" a\\ b # the last words`,
    ].join('\n');
    expect(fit(script).split('\\\n').length).toBeGreaterThan(200);
    expect(readArguments(fit(script))).toEqual(readArguments(script));
  });

  it.each([
    ['JSON', `    "Resource": "${'a b '.repeat(20)}",`],
    ['a here-document', `kubectl create --filename - <<'END'\nnote: ${'a b '.repeat(20)}c\nEND`],
    ['a command of an unknown program', '  unknown-tool --first value --second value --third value'],
  ])('leaves %s as it is', (_, text) => {
    expect(fit(text)).toBe(text);
  });

  it('keeps the space after a question', () => {
    expect(fit('Do you want to recover from this member or not? [yes/no] ')).toMatch(/\n {2}.*\] $/);
  });
});

describe('a table in a terminal', () => {
  it('wraps its last column', () => {
    const table = formatTable(
      [{ title: 'HOST' }, { title: 'DATA' }],
      [['cp1', 'one two three four five six seven eight']],
    );
    expect(fit(table)).toBe('HOST  DATA\ncp1   one two three four five six seven\n        eight');
  });

  it('moves the columns that do not fit below their row, and ends before other text', () => {
    const table = formatTable(
      [{ title: 'SNAPSHOT' }, { title: 'ROWS', right: true }, { title: 'PROOF' }, { title: 'LAST DRILL' }],
      [
        ['20260301t101530123z-bf96e75a', '1,000,000', 'verified', 'passed'],
        ['20260301t111530123z-bf96e75b', '7', 'none', '-'],
      ],
    );
    expect(fit(`${table}\n2 snapshots`).split('\n')).toEqual([
      'SNAPSHOT                           ROWS',
      '20260301t101530123z-bf96e75a  1,000,000',
      '  proof: verified; last drill: passed',
      '20260301t111530123z-bf96e75b          7',
      '  proof: none',
      '2 snapshots',
    ]);
  });
});

it.each([
  [{ isTTY: true, columns: 80 }, {}, { text: 80, table: 80 }],
  [{ isTTY: true, columns: 200 }, {}, { text: 100, table: 200 }],
  [{ isTTY: true, columns: 0 }, {}, { text: 100, table: 100 }],
  [{ isTTY: true, columns: 80 }, { COLUMNS: '300' }, { text: 300, table: 300 }],
  [{}, { COLUMNS: '80' }, undefined],
])('the stream %j with the variables %j has the widths %j', (stream, environment, widths) => {
  expect(measureTerminal(stream, environment)).toEqual(widths);
});
