import { readFileSync } from 'node:fs';
import path from 'node:path';
import { listProjectFiles } from './campaigns.ts';
import { buildIgnorePattern, SLOW_FILES } from './slow-files.ts';

const ROOT = path.resolve(import.meta.dirname, '../..');
const projectFiles = await listProjectFiles();
const files = ['unit', 'int', 'e2e', 'console'].flatMap((project) => projectFiles.get(project)!);

function listSuite(suite: 'quick' | 'slow'): string[] {
  const ignored = new RegExp(buildIgnorePattern(suite));
  return files.filter((file) => !ignored.test(path.join(ROOT, file)));
}

describe('the slow suite', () => {
  it('has exactly the files of slow-files.txt and the browser tests', () => {
    expect(listSuite('slow').sort()).toEqual([...SLOW_FILES, ...projectFiles.get('console')!].sort());
  });

  it('runs every file that `npm test` leaves out, and no other', () => {
    expect([...listSuite('quick'), ...listSuite('slow')].sort()).toEqual(files.toSorted());
  });
});

describe('`npm test`', () => {
  it('tests every app and library that has tests', () => {
    const listPackages = (paths: readonly string[]): Set<string> =>
      new Set(paths.flatMap((file) => /^(?:apps|libs\/[^/]+)\/[^/]+/.exec(file) ?? []));
    expect(listPackages(listSuite('quick'))).toEqual(listPackages(files));
  });

  it('asks for no server that must be compiled', () => {
    const compiledServer = /requireVersitygw\(|\bETCD_VERSIONS\b|requireEtcd\('3\.[67]'/;
    expect(
      listSuite('quick').filter((file) => compiledServer.test(readFileSync(path.join(ROOT, file), 'utf8'))),
    ).toEqual([]);
  });
});
