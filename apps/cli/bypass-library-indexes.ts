import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { type Plugin } from 'esbuild';

const libraries = path.resolve(import.meta.dirname, '../../libs');

/** Matches `import { a, type B } from '@etcd-kloset/kloset';` as Prettier formats it. */
const LIBRARY_IMPORT = /^(import|export) \{([^}]*)\} from '@etcd-kloset\/([\w-]+)';/gm;
const INDEX_EXPORT = /^export \{([^}]*)\} from '\.\/([^']+)';/gm;

/**
 * Rewrites imports from our libraries to the files that declare the names. esbuild splits a bundle by file,
 * so importing through `index.ts` would make every command load the whole library. Imports in other forms are
 * left unchanged.
 */
export const importByFile: Plugin = {
  name: 'bypass-library-indexes',
  setup(bundle) {
    const exportsByLibrary = new Map<string, Promise<ReadonlyMap<string, Declaration>>>();
    bundle.onLoad(
      { filter: /[\\/](apps[\\/]\w+|libs[\\/][\w-]+)[\\/]src[\\/].*\.ts$/ },
      async ({ path: file }) => {
        let text = await readFile(file, 'utf8');
        for (const [statement, keyword, names, library] of text.matchAll(LIBRARY_IMPORT)) {
          if (!exportsByLibrary.has(library!)) exportsByLibrary.set(library!, readLibraryExports(library!));
          const index = await exportsByLibrary.get(library!)!;
          const rewrittenStatements = parseNonTypeNames(names!).map(({ name, as }) => {
            const declaration = index.get(name);
            return declaration === undefined
              ? `${keyword!} { ${name} as ${as} } from '@etcd-kloset/${library!}';`
              : `${keyword!} { ${declaration.name} as ${as} } from ${JSON.stringify(declaration.file)};`;
          });
          // Keep the number of lines, so that source maps stay correct.
          text = text.replace(
            statement,
            () => rewrittenStatements.join(' ') + statement.replace(/[^\n]/g, ''),
          );
        }
        return { contents: text, loader: 'ts' };
      },
    );
  },
};

interface Declaration {
  readonly file: string;
  /** The name under which that file exports it. */
  readonly name: string;
}

async function readLibraryExports(library: string): Promise<ReadonlyMap<string, Declaration>> {
  const folder = path.join(libraries, library, 'src');
  const text = await readFile(path.join(folder, 'index.ts'), 'utf8');
  return new Map(
    [...text.matchAll(INDEX_EXPORT)].flatMap(([, names, file]) =>
      parseNonTypeNames(names!).map(({ name, as }): [string, Declaration] => [
        as,
        { name, file: path.join(folder, file!) },
      ]),
    ),
  );
}

/** Parses an import or export list, without its types. */
function parseNonTypeNames(names: string): { readonly name: string; readonly as: string }[] {
  return names
    .split(',')
    .map((each) => each.trim())
    .filter((each) => each !== '' && !each.startsWith('type '))
    .map((each) => {
      const [name, as = name] = each.split(' as ');
      return { name: name!, as: as! };
    });
}
