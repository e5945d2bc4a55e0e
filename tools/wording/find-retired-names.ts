import ts from 'typescript';
import { type Finding } from './find-retired-terms.ts';
import { RELEASED_NAMES, RETIRED_WORDS } from './retired-names.ts';

export interface NameFinding extends Finding {
  readonly file: string;
}

/**
 * Returns the names with a retired word that a TypeScript file declares. Imports, keys of object literals and
 * shorthand destructuring only repeat a name that is declared elsewhere, so they are not checked.
 */
export function findRetiredNames(file: string, source: string): NameFinding[] {
  const tree = ts.createSourceFile(file, source, ts.ScriptTarget.Latest);
  const findings: NameFinding[] = [];
  const visit = (node: ts.Node, parent: ts.Node): void => {
    const name = getDeclaredName(node, parent);
    if (name !== undefined && ts.isMemberName(name)) {
      const words = splitIntoWords(name.text);
      for (const [pattern, instead] of RETIRED_WORDS) {
        if (!pattern.test(words)) continue;
        const line = tree.getLineAndCharacterOfPosition(name.getStart(tree)).line + 1;
        findings.push({ file, line, found: name.text, instead });
      }
    }
    ts.forEachChild(node, (child) => visit(child, node));
  };
  visit(tree, tree);
  return findings;
}

function getDeclaredName(node: ts.Node, parent: ts.Node): ts.Node | undefined {
  if (ts.isBindingElement(node)) {
    const isShorthand = ts.isObjectBindingPattern(parent) && !(node.propertyName ?? node.dotDotDotToken);
    return isShorthand ? undefined : node.name;
  }
  const isDeclaration =
    ts.isVariableDeclaration(node) ||
    ts.isParameter(node) ||
    ts.isFunctionDeclaration(node) ||
    ts.isClassDeclaration(node) ||
    ts.isInterfaceDeclaration(node) ||
    ts.isTypeAliasDeclaration(node) ||
    ((ts.isClassElement(node) || ts.isTypeElement(node)) && !ts.isObjectLiteralExpression(parent));
  return isDeclaration ? node.name : undefined;
}

function splitIntoWords(name: string): string {
  return (name.match(/[A-Z]+(?![a-z])|[A-Z]?[a-z]+/g) ?? []).join(' ').toLowerCase();
}

/** Returns the findings that no exception covers, and the exceptions that cover no finding. */
export function applyExceptions(
  findings: readonly NameFinding[],
  releasedNames = RELEASED_NAMES,
): { violations: NameFinding[]; unusedExceptions: string[] } {
  const exceptions = Object.entries(releasedNames).flatMap(([name, paths]) =>
    paths.map((path) => ({ name, path })),
  );
  const covers = ({ path, name }: (typeof exceptions)[number], { file, found }: NameFinding): boolean =>
    file.startsWith(path) && name === found;
  return {
    violations: findings.filter((finding) => !exceptions.some((exception) => covers(exception, finding))),
    unusedExceptions: exceptions
      .filter((exception) => !findings.some((finding) => covers(exception, finding)))
      .map(({ path, name }) => `${name} in ${path}`),
  };
}
