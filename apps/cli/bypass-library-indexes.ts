import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { type Plugin } from 'esbuild';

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
      { filter: /[\\/](apps[\\/]\w+|libs[\\/][\w-]+[\\/][\w-]+)[\\/]src[\\/].*\.ts$/ },
      async ({ path: file }) => {
        let text = await readFile(file, 'utf8');
        for (const [statement, importOrExportKeyword, specifierListText, library] of text.matchAll(
          LIBRARY_IMPORT,
        )) {
          if (!exportsByLibrary.has(library!)) exportsByLibrary.set(library!, readLibraryExports(library!));
          const declarationsByExportName = await exportsByLibrary.get(library!)!;
          const rewrittenStatements = parseNonTypeNames(specifierListText!).map(({ name, as: alias }) => {
            const declaration = declarationsByExportName.get(name);
            return declaration === undefined
              ? `${importOrExportKeyword!} { ${name} as ${alias} } from '@etcd-kloset/${library!}';`
              : `${importOrExportKeyword!} { ${declaration.name} as ${alias} } from ${JSON.stringify(declaration.file)};`;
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
  const folder = path.dirname(fileURLToPath(import.meta.resolve(`@etcd-kloset/${library}`)));
  const indexSource = await readFile(path.join(folder, 'index.ts'), 'utf8');
  return new Map(
    [...indexSource.matchAll(INDEX_EXPORT)].flatMap(([, specifierListText, file]) =>
      parseNonTypeNames(specifierListText!).map(({ name, as: alias }): [string, Declaration] => [
        alias,
        { name, file: path.join(folder, file!) },
      ]),
    ),
  );
}

/** Parses an import or export list, without its types. */
function parseNonTypeNames(specifierListText: string): { readonly name: string; readonly as: string }[] {
  return specifierListText
    .split(',')
    .map((each) => each.trim())
    .filter((each) => each !== '' && !each.startsWith('type '))
    .map((each) => {
      const [name, alias = name] = each.split(' as ');
      return { name: name!, as: alias! };
    });
}
