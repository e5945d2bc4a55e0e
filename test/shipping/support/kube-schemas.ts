import { inRepository } from './repository.ts';
import { type KubeObject, formatObjectName } from './kube-object.ts';
import ts from 'typescript';

interface Validated {
  validate(): void;
}
type ModelModule = Readonly<Record<string, new (object: unknown) => Validated>>;

/** The npm packages with the models of API groups that are not part of Kubernetes itself. */
const PACKAGES: Readonly<Record<string, string>> = {
  'monitoring.coreos.com': '@kubernetes-models/prometheus-operator',
  'gateway.networking.k8s.io': '@kubernetes-models/gateway-api',
  'keda.sh': '@kubernetes-models/keda',
};

function modelModuleName({ apiVersion, kind }: Pick<KubeObject, 'apiVersion' | 'kind'>): string {
  const group = apiVersion.includes('/') ? apiVersion.split('/')[0]! : '';
  return `${PACKAGES[group] ?? 'kubernetes-models'}/${apiVersion}/${kind}`;
}

/** Validates objects against the schemas of their kinds, and also reports unknown fields. */
export async function validateObjects(objects: readonly KubeObject[]): Promise<string[]> {
  const problems = await Promise.all(objects.map(schemaProblem));
  return [...problems.filter((problem) => problem !== undefined), ...unknownFields(objects)];
}

/** Checks types, enums and required fields. */
async function schemaProblem(object: KubeObject): Promise<string | undefined> {
  const models = (await import(modelModuleName(object))) as ModelModule;
  const Model = models[object.kind];
  if (Model === undefined) return `${formatObjectName(object)}: no such kind`;
  try {
    new Model(object).validate();
    return undefined;
  } catch (error) {
    return `${formatObjectName(object)}: ${String(error)}`;
  }
}

/**
 * Finds misspelt fields such as `readinesProbe`. The schemas accept unknown fields, so the objects are
 * type-checked with TypeScript instead.
 */
function unknownFields(objects: readonly KubeObject[]): string[] {
  // Each object is on its own line, so the line of an error identifies the object.
  const lines = objects.map(({ apiVersion, kind, ...rest }) => {
    const model = `import('${modelModuleName({ apiVersion, kind })}').${kind}`;
    return `new (null as unknown as typeof ${model})(${JSON.stringify(rest)});`;
  });
  const file = inRepository('test/shipping/objects-to-check.ts');
  return typeErrors(file, `${lines.join('\n')}\nexport {};\n`).map(
    ({ line, message }) =>
      `${objects[line] === undefined ? '?' : formatObjectName(objects[line])}: ${message}`,
  );
}

/** Caches parsed declaration files between checks. */
const parsed = new Map<string, ts.SourceFile | undefined>();

/** Type-checks a file that exists only in memory. `line` counts from 0. */
function typeErrors(file: string, source: string): { line: number; message: string }[] {
  const options: ts.CompilerOptions = {
    strict: true,
    noEmit: true,
    skipLibCheck: true,
    module: ts.ModuleKind.NodeNext,
    moduleResolution: ts.ModuleResolutionKind.NodeNext,
    target: ts.ScriptTarget.ES2022,
    // The DOM library is left out, because it is larger than all the others.
    lib: ['lib.es2022.d.ts'],
    types: [],
  };
  const disk = ts.createCompilerHost(options);
  const host: ts.CompilerHost = {
    ...disk,
    fileExists: (name) => name === file || disk.fileExists(name),
    readFile: (name) => (name === file ? source : disk.readFile(name)),
    getSourceFile(name, ...rest) {
      if (name === file) return ts.createSourceFile(name, source, rest[0]);
      if (!parsed.has(name)) parsed.set(name, disk.getSourceFile(name, ...rest));
      return parsed.get(name);
    },
  };
  const program = ts.createProgram([file], options, host);
  return ts.getPreEmitDiagnostics(program).map(({ file: at, start = 0, messageText }) => ({
    line: at?.fileName === file ? at.getLineAndCharacterOfPosition(start).line : -1,
    message: ts.flattenDiagnosticMessageText(messageText, ' '),
  }));
}
