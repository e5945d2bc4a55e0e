import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Linter } from 'eslint';
import { noFolderCycle } from './no-folder-cycle.ts';

describe('the rule against folder import cycles', () => {
  let root: string;
  beforeEach(() => {
    root = mkdtempSync(path.join(tmpdir(), 'lint-'));
  });
  afterEach(() => rmSync(root, { recursive: true }));

  function problems(files: Readonly<Record<string, string>>): string[] {
    for (const [name, text] of Object.entries(files)) {
      const file = path.join(root, 'libs/group/x/src', name);
      mkdirSync(path.dirname(file), { recursive: true });
      writeFileSync(file, text);
    }
    const linter = new Linter({ cwd: root });
    return Object.entries(files).flatMap(([name, text]) =>
      linter
        .verify(
          text,
          [
            {
              files: ['**/*.ts'],
              plugins: { house: { rules: { ring: noFolderCycle } } },
              rules: { 'house/ring': 'error' },
            },
          ],
          path.join(root, 'libs/group/x/src', name),
        )
        .map(({ message }) => `${name}: ${message}`),
    );
  }

  it('reports each import of a cycle, and shows the cycle', () => {
    const found = problems({
      'a/one.ts': "import { two } from '../b/two.ts';\n",
      'b/two.ts': "export { three } from '../c/deep/three.ts';\n",
      'c/deep/three.ts': "import { one } from '../../a/one.ts';\n",
    });
    expect(found).toHaveLength(3);
    expect(found[0]).toContain('a → b → c → a');
  });

  it('allows one-way imports, and imports between a folder and its parent', () => {
    expect(
      problems({
        'a/one.ts': "import { two } from '../b/two.ts';\nimport { base } from '../base.ts';\n",
        'b/two.ts': "import { inner } from './inner/inner.ts';\n",
        'b/inner/inner.ts': "import { shared } from '../shared.ts';\n",
        'base.ts': "import { one } from './a/one.ts';\n",
      }),
    ).toEqual([]);
  });
});
