import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { temporaryFolder } from '@etcd-kloset/testing';
import { Linter } from 'eslint';
import { absentTextExists } from './absent-text-exists.ts';

const root = temporaryFolder();
mkdirSync(path.join(root, 'apps/x/src'), { recursive: true });
writeFileSync(
  path.join(root, 'apps/x/src/warn.ts'),
  "// It runs on other hosts.\nwarn('API servers run on other hosts');\n",
);
writeFileSync(path.join(root, 'apps/x/src/warn.spec.ts'), "const outdated = 'runs on other hosts';\n");

function countProblems(code: string): number {
  const plugins = { house: { rules: { absent: absentTextExists } } };
  const messages = new Linter({ cwd: root }).verify(code, [{ plugins, rules: { 'house/absent': 'error' } }]);
  expect(messages.filter(({ fatal }) => fatal)).toEqual([]);
  return messages.length;
}

describe.each([
  "expect(output).not.toContain('TEXT')",
  'expect(output).not.toMatch(/^API servers|TEXT/)',
  "expect(result).toEqual({ output: expect.not.stringContaining('TEXT') })",
  "expect(lines.filter((line) => line.includes('TEXT'))).toEqual([])",
  'expect(lines.some((line) => /TEXT/.test(line))).toBe(false)',
  "expect(await page.getByRole('alert', { name: 'TEXT' }).count()).toBe(0)",
])('the lint rule for absent text, on %s,', (assertion) => {
  const outdated = assertion.replace('TEXT', 'runs on other hosts');

  it('accepts text that the product prints', () => {
    expect(countProblems(assertion.replace('TEXT', 'run on other hosts'))).toBe(0);
  });

  it('accepts text that the test uses as input', () => {
    expect(countProblems(`save('runs on other hosts'); ${outdated}`)).toBe(0);
  });

  it('reports text that only comments, other test files and negative assertions have', () => {
    expect(countProblems(`${outdated}; ${outdated}`)).toBe(2);
  });
});
