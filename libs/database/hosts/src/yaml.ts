import { type Document, isMap, isNode, LineCounter, parseAllDocuments } from 'yaml';
import { HostError } from './errors.ts';

/**
 * Parses the documents of a YAML or JSON file. A repeated key has its last value, as in the kubelet and etcd.
 */
export function parseYaml(text: string, file: string): unknown[] {
  return parseAndConvertDocuments(text, file, (document) => document.toJS() as unknown);
}

/** Returns the top-level entries of the first document in their order, including repeated keys. */
export function parseYamlEntries(text: string, file: string): [string, unknown][] {
  const [entries = []] = parseAndConvertDocuments(text, file, (document) =>
    (isMap(document.contents) ? document.contents.items : []).flatMap(({ key, value }) => {
      const plainValue: unknown = isNode(value) ? value.toJS(document) : value;
      // A merge key stands for the entries of one map or of a list of maps.
      if (typeof (key as { value?: unknown } | null)?.value === 'symbol')
        return [plainValue]
          .flat()
          .toReversed()
          .flatMap((map) => Object.entries(map ?? {}));
      return [[String(key), plainValue] as [string, unknown]];
    }),
  );
  return entries;
}

function parseAndConvertDocuments<T>(text: string, file: string, convert: (document: Document) => T): T[] {
  const lineCounter = new LineCounter();
  // Kubernetes and etcd read YAML 1.1 with merge keys.
  const options = { lineCounter, prettyErrors: false, merge: true, uniqueKeys: false };
  // For empty input, `parseAllDocuments` returns an empty array, so that case needs no special handling.
  const documents = [...parseAllDocuments(text, options)];
  const error = documents.flatMap((document) => document.errors)[0];
  if (error !== undefined) {
    const { line: errorLineNumber } = lineCounter.linePos(error.pos[0]);
    throw malformedYamlError(file, `line ${errorLineNumber}: ${error.message}`, error);
  }
  try {
    return documents.map(convert);
  } catch (cause) {
    // An unresolved or excessively expanding alias is detected only during conversion.
    throw malformedYamlError(
      file,
      cause instanceof Error ? cause.message : 'an alias cannot be resolved',
      cause,
    );
  }
}

function malformedYamlError(file: string, reason: string, cause: unknown): HostError {
  return new HostError('host.malformed', `${file} is not valid YAML: ${reason}`, {
    advice: 'Correct the file, or replace it with a valid copy.',
    context: { path: file },
    cause,
  });
}

/** Returns a nested field of parsed YAML, which may have any shape. */
export function getField(value: unknown, ...keys: readonly string[]): unknown {
  let currentValue = value;
  for (const key of keys) {
    if (typeof currentValue !== 'object' || currentValue === null || !Object.hasOwn(currentValue, key))
      return undefined;
    currentValue = (currentValue as Record<string, unknown>)[key];
  }
  return currentValue;
}

export function asList(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

/** Converts a scalar to a string. YAML parses a value such as `name: 1` as a number. */
export function asString(value: unknown): string | undefined {
  if (typeof value === 'string') return value;
  return typeof value === 'number' || typeof value === 'boolean' ? String(value) : undefined;
}
