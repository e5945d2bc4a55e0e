import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import ts from 'typescript';
import { findCommands, findInvalidCommands, UNKNOWN_TEXT } from './testing/printed-commands.ts';

const ROOT = path.resolve(import.meta.dirname, '../../..');

function readFiles(pattern: string): { file: string; text: string }[] {
  return globSync(pattern, { cwd: ROOT })
    .filter(
      (file) => !/spec\.tsx?$|\/(testing|spec-support)\/|\/(help|cli-reference|scripts)\.ts$/.test(file),
    )
    .map((file) => ({ file, text: readFileSync(path.join(ROOT, file), 'utf8') }))
    .filter(({ text }) => /etcd-kloset |\$\{PROGRAM\}/.test(text));
}

/** Returns the strings, templates and JSX texts of a source file. */
function listTexts(file: string, source: string): string[] {
  const texts: string[] = [];
  const visit = (node: ts.Node): void => {
    if (ts.isStringLiteralLike(node)) texts.push(node.text);
    // The markup quotes a command in a page, as backticks do in a message.
    if (ts.isJsxText(node) && node.text.trim().startsWith('etcd-kloset '))
      texts.push(`\`${node.text.trim()}\``);
    if (ts.isTemplateExpression(node)) {
      const spans = node.templateSpans.map(({ expression, literal }) => {
        const isProgram = ts.isIdentifier(expression) && expression.text === 'PROGRAM';
        return `${isProgram ? 'etcd-kloset' : UNKNOWN_TEXT}${literal.text}`;
      });
      texts.push(node.head.text + spans.join(''));
    }
    node.forEachChild(visit);
  };
  visit(ts.createSourceFile(file, source, ts.ScriptTarget.Latest));
  return texts;
}

async function expectValidCommands(files: readonly { file: string; texts: string[] }[], atLeast: number) {
  const problems: string[] = [];
  for (const { file, texts } of files)
    problems.push(...(await findInvalidCommands(texts)).map((problem) => `${file}: ${problem}`));
  expect(problems).toEqual([]);
  expect(files.flatMap(({ texts }) => texts.flatMap(findCommands)).length).toBeGreaterThanOrEqual(atLeast);
}

describe('the command line accepts every command', () => {
  it('in the messages of the libraries, the services and the console', async () => {
    const sources = readFiles('{apps,libs/*}/*/src/**/*.{ts,tsx}');
    await expectValidCommands(
      sources.map(({ file, text }) => ({ file, texts: listTexts(file, text) })),
      100,
    );
  });

  it('in the chart, the alerts, the units and the Compose files', async () => {
    const files = readFiles(
      '{charts,observability,docker,apps/cli/archive}/**/*.{yaml,yml,txt,tpl,sh,service,md}',
    );
    await expectValidCommands(
      files.map(({ file, text }) => ({ file, texts: [text.replaceAll(/\{\{.*?\}\}/g, UNKNOWN_TEXT)] })),
      10,
    );
  });

  it('in the manual', async () => {
    const pages = readFiles('{README.md,docs/**/*.md}').filter(
      ({ file }) => !/cli\.md|upgrading|decisions/.test(file),
    );
    await expectValidCommands(
      pages.map(({ file, text }) => ({ file, texts: [text] })),
      100,
    );
  });
});

describe('findInvalidCommands', () => {
  it.each([
    ['etcd-kloset recover latest --ssh cp1 --from-member', /--from-member/],
    ['Run: etcd-kloset recover latest --time now 20261226t185111124z-0f424649', /too many arguments/],
    ['See `etcd-kloset check --deeply`.', /unknown option/],
    ['See `etcd-kloset mend`.', /unknown command/],
    ['  etcd-kloset restore latest --revision soon --output x.db', /--revision soon/],
    ['etcd-kloset restore latest', /target is missing/],
  ])('rejects %s', async (text, reason) => {
    expect(await findInvalidCommands({ advice: [text] })).toEqual([expect.stringMatching(reason)]);
  });

  it('requires --store only in a complete command', async () => {
    expect(await findInvalidCommands('etcd-kloset snapshots')).toEqual([]);
    expect(await findInvalidCommands('etcd-kloset snapshots', { isComplete: true })).toHaveLength(1);
  });
});
