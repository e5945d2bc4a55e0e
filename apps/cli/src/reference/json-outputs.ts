/**
 * Finds the `--json` output of every command by asking the TypeScript compiler, so that nobody maintains a list of fields.
 *
 * Starting at a command's `load`, it follows the references between top-level declarations in `apps/cli/src`, `libs/control-plane/setup/src` and `libs/control-plane/recover/src`, and takes the
 * type of each of these:
 * - the first argument of `report.answer` and `report.done`. A comment `// --json: TEXT` above the statement says when it applies.
 * - the `document` option of `report.printList`.
 * - the fields that callers add to a shared output: the `document` of a `ThawRequest`, and the third argument of `confirmPlan`.
 * - the return type of a function tagged `@json PATH`, for output that is streamed as text.
 */
import path from 'node:path';
import ts from 'typescript';
import { mergeTypeIntoShape, createEmptyShape, type JsonShape } from './json-shape.ts';

export interface JsonOutput {
  /** When the command prints this document, if it can print several. */
  readonly when: string | undefined;
  readonly shape: JsonShape;
}

/** Maps each command name to the documents that the command can print. */
export function findJsonOutputs(root: string): ReadonlyMap<string, readonly JsonOutput[]> {
  const sourceFolder = path.join(root, 'apps/cli/src');
  const program = createTypeScriptProgram(root, path.join(sourceFolder, 'commands/all-commands.ts'));
  const checker = program.getTypeChecker();
  const outputsByCommandName = new Map<string, JsonOutput[]>();
  for (const file of program.getSourceFiles()) {
    if (path.dirname(file.fileName) !== path.join(sourceFolder, 'commands')) continue;
    for (const objectLiteral of listDescendants(file).filter(ts.isObjectLiteralExpression)) {
      const [name, loadInitializer] = [
        findPropertyInitializer(objectLiteral, 'name'),
        findPropertyInitializer(objectLiteral, 'load'),
      ];
      if (name === undefined || loadInitializer === undefined || !ts.isStringLiteral(name)) continue;
      outputsByCommandName.set(
        name.text,
        collectJsonOutputs(
          findReachableNodes(loadInitializer, checker, [
            sourceFolder,
            path.join(root, 'libs/control-plane/recover/src'),
            path.join(root, 'libs/control-plane/setup/src'),
          ]),
          checker,
        ),
      );
    }
  }
  return outputsByCommandName;
}

/** Leaves out npm packages other than zod: no output has their types, and parsing them would triple the time. */
function createTypeScriptProgram(root: string, entry: string): ts.Program {
  const tsconfigFile = path.join(root, 'tsconfig.base.json');
  const { options } = ts.parseJsonConfigFileContent(
    ts.readConfigFile(tsconfigFile, (name) => ts.sys.readFile(name)).config,
    { ...ts.sys, readDirectory: () => [] },
    root,
  );
  const host = ts.createCompilerHost(options);
  host.getCurrentDirectory = () => root;
  host.jsDocParsingMode = ts.JSDocParsingMode.ParseNone;
  const moduleResolutionCache = ts.createModuleResolutionCache(root, (name) => name, options);
  host.resolveModuleNameLiterals = (literals, from) =>
    literals.map(({ text: moduleSpecifier }) =>
      /^(\.|@etcd-kloset\/|zod)/.test(moduleSpecifier)
        ? ts.resolveModuleName(
            moduleSpecifier,
            from,
            options,
            host,
            moduleResolutionCache,
            undefined,
            ts.ModuleKind.ESNext,
          )
        : { resolvedModule: undefined },
    );
  return ts.createProgram([entry], options, host);
}

function listDescendants(node: ts.Node, descendants: ts.Node[] = []): ts.Node[] {
  descendants.push(node);
  node.forEachChild((child) => void listDescendants(child, descendants));
  return descendants;
}

function findPropertyInitializer(
  { properties }: ts.ObjectLiteralExpression,
  name: string,
): ts.Expression | undefined {
  return properties.filter(ts.isPropertyAssignment).find((each) => each.name.getText() === name)?.initializer;
}

/** Returns all nodes of `start` and of the top-level functions and variables below `folders` that it refers to. */
function findReachableNodes(start: ts.Node, checker: ts.TypeChecker, folders: readonly string[]): ts.Node[] {
  const declarations = new Set([start]);
  const reachableNodes: ts.Node[] = [];
  for (const declaration of declarations) {
    const nodes = listDescendants(declaration);
    reachableNodes.push(...nodes);
    for (const symbol of findReferencedSymbols(nodes, checker)) {
      // A command that reads the list of all commands does not print their documents.
      if (symbol.name === 'allCommands') continue;
      const referencedDeclaration = (
        symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol
      ).valueDeclaration;
      if (
        referencedDeclaration === undefined ||
        !folders.some((folder) => referencedDeclaration.getSourceFile().fileName.startsWith(folder))
      )
        continue;
      const statement = ts.isVariableDeclaration(referencedDeclaration)
        ? referencedDeclaration.parent.parent
        : referencedDeclaration;
      if (!ts.isSourceFile(statement) && ts.isSourceFile(statement.parent))
        declarations.add(referencedDeclaration);
    }
  }
  return reachableNodes;
}

function findReferencedSymbols(nodes: readonly ts.Node[], checker: ts.TypeChecker): ts.Symbol[] {
  const identifiers = nodes.filter(ts.isIdentifier);
  const identifierNames = new Set(identifiers.map(({ text }) => text));
  const directReferences = identifiers
    .filter((each) => !isPropertyName(each))
    .flatMap((each) => checker.resolveName(each.text, each, ts.SymbolFlags.Value, true) ?? []);
  // Of a module that is loaded with `import()`, the exports that this code mentions count as used.
  const dynamicallyImportedSymbols = nodes
    .filter(ts.isCallExpression)
    .filter(({ expression }) => expression.kind === ts.SyntaxKind.ImportKeyword)
    .flatMap((call) => checker.getSymbolAtLocation(call.arguments[0]!) ?? [])
    .flatMap((module) => checker.getExportsOfModule(module))
    .filter(({ name }) => identifierNames.has(name));
  return [...directReferences, ...dynamicallyImportedSymbols];
}

function isPropertyName(node: ts.Identifier): boolean {
  const { parent } = node;
  return (ts.isPropertyAccessExpression(parent) || ts.isPropertyAssignment(parent)) && parent.name === node;
}

function collectJsonOutputs(nodes: readonly ts.Node[], checker: ts.TypeChecker): JsonOutput[] {
  const outputs: JsonOutput[] = [];
  const streamedShape = createEmptyShape();
  const extraThawOutputShape = createEmptyShape();
  const extraPlanOutputShape: JsonShape = { ...createEmptyShape(), fields: new Map() };
  const jsonTaggedFunctions: (readonly [at: string, node: ts.Node])[] = [];
  const addTypeToShape = (
    shape: JsonShape,
    node: ts.Node,
    type = checker.getTypeAtLocation(node),
  ): JsonShape => {
    try {
      mergeTypeIntoShape(shape, type, checker);
      return shape;
    } catch (cause) {
      throw new Error(
        `cannot determine the --json fields of ${node.getText()} in ${node.getSourceFile().fileName}`,
        { cause },
      );
    }
  };
  const getReturnType = (node: ts.Node): ts.Type =>
    checker.getTypeAtLocation(node).getCallSignatures()[0]!.getReturnType();
  for (const node of nodes) {
    if (ts.isCallExpression(node) && /\breport\.(answer|done)$/.test(node.expression.getText())) {
      const statement = ts.findAncestor(node, ts.isStatement)!;
      outputs.push({
        when: /--json: (.*)/.exec(getLeadingComments(statement))?.[1],
        shape: addTypeToShape(createEmptyShape(), node.arguments[0]!),
      });
    } else if (ts.isCallExpression(node) && node.expression.getText() === 'confirmPlan') {
      if (node.arguments[2] !== undefined) addTypeToShape(extraPlanOutputShape, node.arguments[2]);
    } else if (ts.isObjectLiteralExpression(node)) {
      const documentInitializer =
        findPropertyInitializer(node, 'document') ?? findPropertyInitializer(node, 'toDocument');
      if (documentInitializer === undefined) continue;
      if (findPropertyInitializer(node, 'subject') !== undefined)
        addTypeToShape(extraThawOutputShape, documentInitializer);
      else if (findPropertyInitializer(node, 'formatLine') !== undefined)
        addTypeToShape(
          getOrCreateShapeAtPath(streamedShape, '[]'),
          documentInitializer,
          getReturnType(documentInitializer),
        );
    } else if (ts.isFunctionDeclaration(node)) {
      const jsonPath = /@json (\S+)/.exec(getLeadingComments(node))?.[1];
      if (jsonPath !== undefined) jsonTaggedFunctions.push([jsonPath, node]);
    }
  }
  // Shorter JSON paths come first, so that the shape of a document is added before those of its nested parts.
  for (const [jsonPath, node] of jsonTaggedFunctions.sort(([a], [b]) => a.length - b.length))
    addTypeToShape(getOrCreateShapeAtPath(streamedShape, jsonPath), node, getReturnType(node));
  for (const [identifyingField, extraFields] of [
    ['thaw', extraThawOutputShape],
    ['plan', extraPlanOutputShape],
  ] as const) {
    const fields = outputs.find(({ shape }) => shape.fields?.has(identifyingField))?.shape.fields;
    for (const [name, field] of extraFields.fields ?? []) fields?.set(name, field);
  }
  if ((streamedShape.fields ?? streamedShape.items) !== undefined)
    outputs.unshift({ when: undefined, shape: streamedShape });
  return outputs.toSorted((a, b) => Number(isThawOutput(a)) - Number(isThawOutput(b)));
}

function isThawOutput({ shape }: JsonOutput): boolean {
  return shape.fields?.has('thaw') === true;
}

function getLeadingComments(node: ts.Node): string {
  return node.getFullText().slice(0, node.getLeadingTriviaWidth());
}

/** Returns the part of a document that a `@json` tag describes: `.` for the document, `[]` or `.field[]` for array items. */
function getOrCreateShapeAtPath(document: JsonShape, jsonPath: string): JsonShape {
  if (jsonPath === '.') return document;
  if (jsonPath === '[]') return (document.items ??= createEmptyShape());
  const itemShape = createEmptyShape();
  (document.fields ??= new Map()).set(jsonPath.slice(1, -2), {
    shape: { ...createEmptyShape(), items: itemShape },
    isOptional: true,
  });
  return itemShape;
}
