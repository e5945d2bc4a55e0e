import * as fc from 'fast-check';
import { parse } from 'yaml';
import { type Json } from './json.ts';
import { toYaml } from './to-yaml.ts';

/** Strings that some YAML parser misreads unless they are quoted. */
const MISTAKABLE = [
  ...[
    'y',
    'N',
    'yes',
    'No',
    'on',
    'OFF',
    'true',
    'False',
    'null',
    '~',
    '',
    '.inf',
    '-.INF',
    '.nan',
    '<<',
    '=',
  ],
  ...[
    '0',
    '-1',
    '+1',
    '1.',
    '.5',
    '1e3',
    '1E-3',
    '1_000',
    '1,000',
    '017',
    '08',
    '0o17',
    '0x1f',
    '0b11',
    '1:30',
    '190:20:30.15',
  ],
  ...['2001-01-01', '2001-12-14t21:59:43.10-05:00', '12345678901234567890'],
  ...[
    'a: b',
    'a #b',
    '# a',
    '- a',
    '-',
    '--- a',
    '!a',
    '&a',
    '*a',
    '%a',
    '@a',
    '`a',
    '[a',
    '{a',
    '.',
    '+.',
    '-.',
    '._',
    '"a',
    "'a",
    '|',
    '>',
    '? a',
    'a:',
  ],
  ...[
    ' a',
    'a ',
    '\ta',
    'a\tb',
    'a\rb',
    'a\u0085b',
    'a\u2028b',
    '\ufeffa',
    'a\0b',
    'a\x1b[31mb',
    'a\u202eb',
    'a\ufffeb',
    '\u{e0001}',
  ],
  ...[
    'a\nb',
    'a\nb\n',
    'a\n\n\n',
    'a\n\n b\n',
    '\na',
    ' a\nb',
    'a\n  ',
    'a \n\tb\n',
    '\n',
    'a\r\nb',
    'a\u2028\nb',
  ],
];

const READERS = [
  ['YAML 1.2', (text: string): unknown => parse(text)],
  ['YAML 1.1', (text: string): unknown => parse(text, { version: '1.1' })],
] as const;

it.each(READERS)('a %s parser reads every ambiguous string back as a string', (_, read) => {
  for (const text of MISTAKABLE)
    expect(
      read(toYaml({ value: text, list: [text], [text]: 1, in: { list: [[text], { [text]: text }] } })),
    ).toEqual({
      value: text,
      list: [text],
      in: { list: [[text], { [text]: text }] },
      [text]: 1,
    });
});

it.each(READERS)('a %s parser reads any object back unchanged', async (_, read) => {
  const text = fc.oneof(fc.string({ unit: 'binary' }), fc.constantFrom(...MISTAKABLE), fc.string());
  const key = text.filter((name) => name !== '__proto__');
  const { object } = fc.letrec<{ object: Json; json: Json }>((tie) => ({
    json: fc.oneof(
      { maxDepth: 4 },
      text,
      fc.integer(),
      fc.boolean(),
      fc.constant(null),
      fc.array(tie('json'), { maxLength: 4 }),
      tie('object'),
    ),
    object: fc.dictionary(key, tie('json'), { maxKeys: 5 }),
  }));
  await fc.assert(
    fc.property(object, (json) => {
      expect(read(toYaml(json as Record<string, Json>))).toEqual(json);
    }),
  );
});

it('toYaml formats YAML like kubectl', () => {
  const text = `\
apiVersion: v1
metadata:
  annotations: {}
  name: web
spec:
  containers:
  - args:
    - --listen=:80
    - a b, c
    command: []
    env:
    - name: PORT
      value: "80"
    image: registry.example.com/web:1.2@sha256:00
  ip: 10.0.0.1
  script: |
    set -e

    run
  size: 9007199254740993
`;
  expect(toYaml(parse(text, { intAsBigInt: true }) as Record<string, Json>)).toBe(text);
});

it('toYaml escapes terminal control characters', () => {
  for (const text of MISTAKABLE) {
    expect(toYaml({ [text]: text }).replaceAll(/[\n\t]/g, '')).not.toMatch(/[\p{Cc}\p{Cf}\u2028\u2029]/u);
  }
});

it('toYaml writes very long keys so that they can be parsed', () => {
  const long = 'k'.repeat(3000);
  expect(parse(toYaml({ a: { [long]: { b: 1 } } }))).toEqual({ a: { [long]: { b: 1 } } });
});
