import * as fc from 'fast-check';
import { walkNames } from './list-objects.ts';

/** A small alphabet makes shared prefixes likely. It includes the characters that sort next to the slash. */
const segment = fc
  .string({ unit: fc.constantFrom('a', 'b', '0', '-', '.', '_'), minLength: 1, maxLength: 4 })
  .filter((text) => /^[a-z0-9]/.test(text) && !text.endsWith('.'));
const names = fc.array(
  fc.array(segment, { minLength: 1, maxLength: 4 }).map((segments) => segments.join('/')),
  { maxLength: 60 },
);

/** Drops names that would be both a file and a folder, which a file system cannot have. */
function onlyFiles(all: readonly string[]): string[] {
  return [...new Set(all)].filter((name) => !all.some((other) => other.startsWith(`${name}/`)));
}

function listEntries(folder: string, files: readonly string[]): string[] {
  const below = files.filter((name) => name.startsWith(folder)).map((name) => name.slice(folder.length));
  return below.map((rest) => (rest.includes('/') ? rest.slice(0, rest.indexOf('/') + 1) : rest));
}

async function walk(prefix: string, files: readonly string[], after?: string): Promise<string[]> {
  const batchSize = 3;
  const found: string[] = [];
  const readFolder = (folder: string): Promise<string[]> => Promise.resolve(listEntries(folder, files));
  for await (const batch of walkNames(prefix, readFolder, batchSize, after)) {
    expect(batch.length).toBeGreaterThan(0);
    expect(batch.length).toBeLessThanOrEqual(batchSize);
    found.push(...batch);
  }
  return found;
}

describe('walkNames', () => {
  it('yields every name under the prefix once in byte order, even if folders list duplicates in any order', async () => {
    await fc.assert(
      fc.property(names, fc.constantFrom('', 'a/', 'a/b/', '0-/'), async (all, prefix) => {
        const files = onlyFiles(all);
        const expected = files.filter((name) => name.startsWith(prefix)).sort(compareBytes);
        expect(await walk(prefix, files)).toEqual(expected);
      }),
    );
  });

  it('starts after any name, whether or not that object exists', async () => {
    await fc.assert(
      fc.property(names, names, async (all, [after = 'a']) => {
        const files = onlyFiles(all);
        const expected = files.filter((name) => name > after).sort(compareBytes);
        expect(await walk('', files, after)).toEqual(expected);
      }),
    );
  });

  it('skips files whose names are not valid object names', async () => {
    const files = ['.tmp/x', '.nfs01', 'lost+found/x', 'README', 'a/.hidden/x', 'a/b', 'a/b~'];
    expect(await walk('', files)).toEqual(['a/b']);
  });

  it('reads no folder before it is needed', async () => {
    const read: string[] = [];
    const readFolder = (folder: string): Promise<string[]> => {
      read.push(folder);
      return Promise.resolve(folder === '' ? ['a/', 'b/', 'c/'] : ['x', 'y']);
    };
    for await (const batch of walkNames('', readFolder, 2)) {
      if (batch[0] === 'b/x') break;
    }
    expect(read).toEqual(['', 'a/', 'b/']);
  });
});

function compareBytes(one: string, other: string): number {
  return Buffer.compare(Buffer.from(one), Buffer.from(other));
}
