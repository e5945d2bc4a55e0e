import {
  type Alias,
  type Document,
  isAlias,
  isMap,
  isPair,
  isScalar,
  isSeq,
  LineCounter,
  type Node,
  parseDocument,
  visit,
  type ErrorCode,
} from 'yaml';
import { type Problem } from '../../errors.ts';
import { interpolate, type Variables } from './variables.ts';
import { formatPath, type Path } from '../json-schema.ts';

/** A parsed YAML document with the positions of its keys. */
export interface Source {
  /** Undefined when the text could not be understood. */
  readonly value: unknown;
  /** The syntax errors. */
  readonly unreadable: readonly Problem[];
  /** Variables that could not be substituted. Each was replaced with an empty string. */
  readonly variables: readonly Problem[];
  /** The position of a key, or of its nearest existing parent. */
  findKeyPosition(path: Path): { readonly line: number; readonly column: number } | undefined;
}

/** Parses YAML 1.2 with merge keys (`<<`), and substitutes environment variables in its string values. */
export function parseYamlSource(text: string, lookUpVariable: Variables): Source {
  const lineCounter = new LineCounter();
  const document = parseDocument(normalizePastedText(text), {
    lineCounter,
    prettyErrors: false,
    merge: true,
  });
  const toLineAndColumn = (offset: number): { line: number; column: number } => {
    const { line, col } = lineCounter.linePos(offset);
    return { line: Math.max(1, line), column: Math.max(1, col) };
  };
  const syntaxProblems: Problem[] = [
    ...document.errors.map((error) => ({
      path: '',
      ...toLineAndColumn(error.pos[0]),
      message: formatSyntaxMessage(error.code),
    })),
    ...document.warnings.map(({ pos }) => ({
      path: '',
      ...toLineAndColumn(pos[0]),
      message: 'A tag (!…) is not understood here: write the value by itself.',
    })),
  ];
  const variableProblems: Problem[] = [];
  visit(document, {
    Scalar(key, node, ancestors) {
      if (node.type === 'PLAIN' && typeof node.value === 'string')
        node.value = node.value.replace(INVISIBLE_AT_ENDS, '');
      if (key === 'key') {
        // A key is a name, so 1.10 and 007 must not become 1.1 and 7.
        if (typeof node.value !== 'string' && typeof node.value !== 'symbol') node.value = node.source;
        // This key would change the object's prototype.
        if (node.value === '__proto__')
          syntaxProblems.push({
            path: '',
            ...toLineAndColumn(startOffset(node)),
            message: 'This name cannot be used as a key.',
          });
        return;
      }
      if (typeof node.value !== 'string' || !node.value.includes('${')) return;
      const { text: interpolatedText, mistakes } = interpolate(node.value, lookUpVariable);
      node.value = interpolatedText;
      const path = toKeyPath([...ancestors, node]);
      const position = toLineAndColumn(findOffset(document, path) ?? startOffset(node));
      variableProblems.push(...mistakes.map((message) => ({ path: formatPath(path), ...position, message })));
    },
    Alias(_key, node) {
      if (resolveAlias(node, document) === undefined) {
        syntaxProblems.push({
          path: '',
          ...toLineAndColumn(startOffset(node)),
          message: 'An alias (*name) has no anchor (&name) before it.',
        });
      }
    },
  });
  return {
    value: syntaxProblems.length === 0 ? document.toJS() : undefined,
    unreadable: syntaxProblems,
    variables: variableProblems,
    findKeyPosition: (path) => {
      const offset = findOffset(document, path);
      return offset === undefined ? undefined : toLineAndColumn(offset);
    },
  };
}

/** Unicode spaces that text from web pages can contain. */
const ODD_SPACE = /(?! )\p{Zs}/gu;
/** Invisible characters at the ends of a plain scalar, which YAML would keep. */
const INVISIBLE_AT_ENDS = /^[\s\p{Cf}]+|[\s\p{Cf}]+$/gu;
/** Matches a line's indentation, list dashes, key and the spaces after the colon. */
const LINE_BEGINNING = /^([^\S\n]*(?:-[^\S\n]+)*)(?:([^\s"'#:][^"'#:\n]*|"[^"\n]*"|'[^'\n]*')(:[^\S\n]+))?/gm;

/**
 * Repairs text that was pasted from a web page or a chat: it normalizes significant spaces and removes
 * Markdown code fences. Line and column numbers do not change.
 */
function normalizePastedText(text: string): string {
  const toPlainSpaces = (spaces: string): string => spaces.replace(ODD_SPACE, ' ');
  return text
    .replace(/^[^\S\n]*```.*$/gm, '')
    .replace(
      LINE_BEGINNING,
      (_, indent: string, key = '', colon = '') =>
        `${toPlainSpaces(indent)}${String(key)}${toPlainSpaces(String(colon))}`,
    );
}

function resolveAlias(node: Alias, document: Document): Node | undefined {
  return node.resolve(document);
}

function startOffset(node: Node): number {
  return node.range?.[0] ?? 0;
}

/** The keys and indexes that lead to the last of these nodes. */
function toKeyPath(nodes: readonly unknown[]): Path {
  return nodes.flatMap((node, index): Path => {
    const parent = nodes[index - 1];
    if (isPair(node)) return [isScalar(node.key) ? String(node.key.value) : '?'];
    if (isSeq(parent)) return [parent.items.indexOf(node)];
    return [];
  });
}

/** The offset of a key or list item, or of the deepest existing one along the path. */
function findOffset(document: Document, path: Path): number | undefined {
  let node: unknown = document.contents;
  let offset: number | undefined;
  for (const segment of path) {
    if (isAlias(node)) node = resolveAlias(node, document);
    if (isMap(node)) {
      const pair = node.items.find(({ key }) => isScalar(key) && String(key.value) === String(segment));
      if (pair === undefined) break;
      offset = startOffset(pair.key as Node);
      node = pair.value;
    } else if (isSeq(node)) {
      node = node.items[Number(segment)];
      if (node === undefined) break;
      offset = startOffset(node as Node);
    } else break;
  }
  return offset;
}

/** Returns a fixed message for the error code, because the parser's own messages may quote input that is a secret. */
function formatSyntaxMessage(code: ErrorCode): string {
  const messageByCode: Partial<Record<ErrorCode, string>> = {
    DUPLICATE_KEY: 'This key appears twice.',
    TAB_AS_INDENT: 'A tab indents this line: use spaces.',
    BAD_INDENT: 'The indentation of this line does not match the lines before it.',
    MULTIPLE_DOCS: 'A second YAML document begins here (---). Only one is allowed.',
    MISSING_CHAR: 'A quote, a bracket or a colon is missing.',
    BLOCK_AS_IMPLICIT_KEY: 'A string that contains ": " needs quotes.',
    BAD_ALIAS: 'An alias (*name) is not valid here. A string that begins with * needs quotes.',
  };
  return messageByCode[code] ?? 'This is not YAML: check quotes, colons and indentation.';
}
