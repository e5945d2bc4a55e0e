import { globSync } from 'node:fs';
import path from 'node:path';
import { CAMPAIGNS, divideIntoParts, listProjectFiles } from './campaigns.ts';

const projectFiles = await listProjectFiles();

describe('the test suites', () => {
  it('together contain every test file', () => {
    const files = globSync('{apps,libs,test,tools}/**/*[.-]spec.{ts,tsx}', {
      cwd: path.resolve(import.meta.dirname, '../..'),
      exclude: ['**/node_modules'],
    });
    expect(files.length).toBeGreaterThan(100);
    expect(new Set([...projectFiles.values()].flat())).toEqual(new Set(files));
  });

  it('each run either in .ci/run or as a campaign', () => {
    expect(new Set(projectFiles.keys())).toEqual(new Set(['unit', 'int', 'e2e', 'console', ...CAMPAIGNS]));
  });
});

describe('the parts of a campaign', () => {
  it('group short files, and give any other file a part of its own', () => {
    const short = ['test/chaos/memory.chaos-spec.ts', 'libs/x/hostile-store.chaos-spec.ts'];
    expect(divideIntoParts('chaos', [...short, 'apps/y/new.chaos-spec.ts'])).toEqual([
      { name: 'memory', files: short },
      { name: 'new', files: ['apps/y/new.chaos-spec.ts'] },
    ]);
  });
});
