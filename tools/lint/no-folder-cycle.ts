import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import type { Rule } from 'eslint';

/** For each parent folder, maps every subfolder to the sibling folders that it imports. */
type ImportGraph = ReadonlyMap<string, ReadonlyMap<string, ReadonlySet<string>>>;

interface FolderImport {
  /** The common parent of the two folders. */
  readonly within: string;
  readonly from: string;
  readonly to: string;
}

const TEST = /(\.|-)spec\.ts$|[/\\](testing|spec-support|conformance)[/\\]/;
const IMPORT = /^(?:import|export)\s[^;]*?from\s+'(\.[^']+)'/gm;

/**
 * Returns the sibling folders that an import connects, or undefined if it stays in its folder or goes
 * straight up or down.
 */
function toFolderImport(file: string, specifier: string): FolderImport | undefined {
  const importing = file.split(path.sep);
  const imported = path.resolve(path.dirname(file), specifier).split(path.sep);
  let at = 0;
  while (importing[at] === imported[at]) at++;
  // The last path element is the file name.
  if (at >= importing.length - 1 || at >= imported.length - 1) return undefined;
  return { within: importing.slice(0, at).join(path.sep), from: importing[at]!, to: imported[at]! };
}

const graphCache = new Map<string, ImportGraph>();

function readImportGraph(source: string): ImportGraph {
  const found = graphCache.get(source);
  if (found !== undefined) return found;
  const folders = new Map<string, Map<string, Set<string>>>();
  for (const name of globSync('**/*.ts', { cwd: source })) {
    const file = path.join(source, name);
    if (TEST.test(file)) continue;
    for (const [, specifier] of readFileSync(file, 'utf8').matchAll(IMPORT)) {
      const step = toFolderImport(file, specifier!);
      if (step === undefined) continue;
      const siblings = folders.get(step.within) ?? new Map<string, Set<string>>();
      folders.set(step.within, siblings.set(step.from, (siblings.get(step.from) ?? new Set()).add(step.to)));
    }
  }
  graphCache.set(source, folders);
  return folders;
}

/** Returns a chain of imports that leads from one folder to another, if there is one. */
function findImportChain(
  siblings: ReadonlyMap<string, ReadonlySet<string>>,
  from: string,
  to: string,
  seen = new Set<string>(),
): readonly string[] | undefined {
  if (from === to) return [to];
  seen.add(from);
  for (const next of siblings.get(from) ?? []) {
    const rest = seen.has(next) ? undefined : findImportChain(siblings, next, to, seen);
    if (rest !== undefined) return [from, ...rest];
  }
  return undefined;
}

/** Forbids import cycles between sibling folders, so that the folders can be read in dependency order. */
export const noFolderCycle: Rule.RuleModule = {
  meta: {
    type: 'problem',
    schema: [],
    messages: { ring: 'Import cycle between folders: {{way}}. Move the shared code to break it.' },
  },
  create(context) {
    const [source] =
      /^.*[/\\](?:apps|libs[/\\][^/\\]+)[/\\][^/\\]+[/\\]src(?=[/\\])/.exec(context.filename) ?? [];
    if (source === undefined || TEST.test(context.filename)) return {};
    const checkImport = (node: Rule.Node): void => {
      const { source: specifier } = node as unknown as {
        readonly source?: { readonly value: unknown } | null;
      };
      if (typeof specifier?.value !== 'string' || !specifier.value.startsWith('.')) return;
      const step = toFolderImport(context.filename, specifier.value);
      const back =
        step &&
        findImportChain(
          readImportGraph(source).get(step.within) ?? new Map<string, Set<string>>(),
          step.to,
          step.from,
        );
      if (back !== undefined)
        context.report({ node, messageId: 'ring', data: { way: [step!.from, ...back].join(' → ') } });
    };
    return {
      ImportDeclaration: checkImport,
      ExportNamedDeclaration: checkImport,
      ExportAllDeclaration: checkImport,
    };
  },
};
