import { createHash } from 'node:crypto';
import {
  createSecretHider,
  parseJson,
  type ObjectKey,
  type SecretHider,
  toJson,
  toYaml,
  withoutNoise,
} from '@etcd-kloset/kubernetes';
import { toTextOrBase64Field, type Content, formatKey, type ReadValue } from '@etcd-kloset/inspect';
import { structuredPatch } from 'diff';
import { formatBytes } from './format.ts';
import { type LineStyler } from './escaping-writer.ts';

interface ValueTextOptions {
  /** Include fields that change constantly, such as heartbeats. */
  readonly withNoise?: boolean | undefined;
  /** Default: the values are shown as they are. */
  readonly hideSecrets?: SecretHider | undefined;
}

/** Returns the hider for all versions of one key. */
export function chooseSecretHider(showSecrets: boolean): SecretHider {
  return showSecrets ? (object) => object : createSecretHider();
}

/**
 * Formats a key as a kubectl name, such as `deployments/web -n shop`, or as a plain key if it is not a
 * Kubernetes object.
 *
 * @param key the key's bytes as a Latin-1 string
 */
export function formatAsKubectlNameOrKey(key: string, objectKey: ObjectKey | undefined): string {
  if (objectKey?.name === undefined || !/^[ -~]*$/.test(key)) return formatKey(key);
  const { namespace, name } = objectKey;
  return `${formatResourceWithGroup(objectKey)}/${name}${namespace === undefined ? '' : ` -n ${namespace}`}`;
}

export function formatResourceWithGroup({ group = '', resource }: ObjectKey): string {
  // A custom API group may reuse the name of a built-in resource, so its name is appended.
  const isBuiltInGroup = !group.includes('.') || group.endsWith('.k8s.io');
  return isBuiltInGroup ? resource : `${resource}.${group}`;
}

/**
 * Returns a unified diff of two values. Each hunk starts with an `@@` line that gives the field path or line
 * number. The result is empty if both values are displayed identically.
 */
export function diffValueLines(
  before: ReadValue | undefined,
  after: ReadValue | undefined,
  options: ValueTextOptions = {},
): readonly string[] {
  const [oldText, newText] = formatBothValues(before, after, options);
  if (oldText === newText) return [];
  if (oldText === undefined || newText === undefined) {
    const sign = oldText === undefined ? '+' : '-';
    return splitLines(oldText ?? newText ?? '').map((line) => `${sign}${truncateLineAroundOffset(line, 0)}`);
  }
  const patch = structuredPatch('', '', oldText, newText, '', '', { context: 3, timeout: DIFF_TIMEOUT_MS });
  if (patch === undefined) return [...prefixLines('-', oldText), ...prefixLines('+', newText)];
  const isYaml = after?.content.is === 'object';
  return patch.hunks.flatMap(({ lines, newStart }) => {
    const firstChangedLineIndex = newStart - 1 + lines.findIndex((line) => !line.startsWith(' '));
    const locationText = isYaml
      ? findYamlPath(splitLines(newText), firstChangedLineIndex)
      : `line ${firstChangedLineIndex + 1}`;
    return [locationText === '' ? '@@' : `@@ ${locationText}`, ...truncateLongLines(lines)];
  });
}

export const chooseDiffLineStyle: LineStyler = (line) => {
  if (line.startsWith('+')) return 'green';
  if (line.startsWith('-')) return 'red';
  return line.startsWith('@@') ? 'cyan' : undefined;
};

/** Diffing two very different texts is slow. After this time, both are shown in full. */
const DIFF_TIMEOUT_MS = 2000;

function formatBothValues(
  before: ReadValue | undefined,
  after: ReadValue | undefined,
  options: ValueTextOptions,
): readonly (string | undefined)[] {
  const values = [before, after];
  const contents = values.map((value) => value?.content);
  const texts = contents.map((content) => (content?.is === 'text' ? content.text : undefined));
  if (contents.every((content) => content === undefined || content.is === 'text')) {
    const indentedTexts = texts.map((text) => text && formatIndentedJson(text));
    const isJson = texts.every((text, i) => text === undefined || indentedTexts[i] !== undefined);
    if (isJson && indentedTexts[0] !== indentedTexts[1]) return indentedTexts;
    // A missing final newline is shown only if one of the two texts has one.
    return texts.some((text) => text?.endsWith('\n')) ? texts : texts.map((text) => text && `${text}\n`);
  }
  return values.map((value) => value && formatValue(value, options));
}

/** Formats a value for display. The result ends with a newline. */
function formatValue({ bytes, content }: ReadValue, options: ValueTextOptions = {}): string {
  switch (content.is) {
    case 'object':
      return formatObject(content, options);
    case 'text':
      return `${formatIndentedJson(content.text) ?? content.text}\n`;
    case 'bytes': {
      const { what: description = 'Binary data.' } = content;
      const digest = createHash('sha256').update(bytes).digest('hex');
      return `${formatBytes(bytes.length)}, SHA-256 ${digest}\n${description}\n`;
    }
  }
}

function formatObject(
  { object: { object, unknownFields } }: Extract<Content, { is: 'object' }>,
  { withNoise: includesVolatileFields, hideSecrets }: ValueTextOptions,
): string {
  const shownObject = includesVolatileFields === true ? object : withoutNoise(object);
  const unknownFieldComments = unknownFields.map((field) => `# unknown field: ${field}\n`).join('');
  return toYaml(hideSecrets?.(shownObject) ?? shownObject) + unknownFieldComments;
}

/** Indents JSON, because a diff of single-line JSON is unreadable. Returns undefined for other text. */
function formatIndentedJson(text: string): string | undefined {
  if (!/^\s*[[{]/.test(text)) return undefined;
  try {
    return `${toJson(parseJson(text), 2)}\n`;
  } catch {
    return undefined;
  }
}

function splitLines(text: string): string[] {
  return text.replace(/\n$/, '').split('\n');
}

function prefixLines(sign: string, text: string): string[] {
  return splitLines(text).map((line) => sign + truncateLineAroundOffset(line, 0));
}

/** Returns the path of the YAML fields that enclose a line, such as `spec.template.spec`. */
function findYamlPath(lines: readonly string[], line: number): string {
  const path: string[] = [];
  let depth = computeYamlDepth(lines[line] ?? '');
  for (let lineIndex = line - 1; lineIndex >= 0 && depth > 0; lineIndex--) {
    const [, indent, name] = /^( *(?:- )*)([^\s:]+):(?: \|[-+]?)?$/.exec(lines[lineIndex]!) ?? [];
    if (indent === undefined || computeYamlDepth(lines[lineIndex]!) >= depth) continue;
    depth = computeYamlDepth(lines[lineIndex]!);
    path.unshift(name!);
  }
  return path.join('.');
}

/** A list item has the same indentation as its parent field, so it counts as half a level deeper. */
function computeYamlDepth(line: string): number {
  return /^ */.exec(line)![0].length * 2 + (/^ *- /.test(line) ? 1 : 0);
}

const MAX_LINE_LENGTH = 400;
const CHARACTERS_BEFORE_CHANGE = 80;

/** Truncates long lines to the part around their first difference. */
function truncateLongLines(lines: readonly string[]): string[] {
  const removedLines: string[] = [];
  const removedLineByAddedIndex = new Map<number, string>();
  let addedCount = 0;
  for (const [lineIndex, line] of lines.entries()) {
    if (line.startsWith('-')) removedLines.push(line);
    else if (line.startsWith('+')) removedLineByAddedIndex.set(lineIndex, removedLines[addedCount++] ?? '');
    else addedCount = removedLines.length = 0;
  }
  const changeOffsetByLine = new Map<string, number>();
  for (const [lineIndex, removedLine] of removedLineByAddedIndex) {
    const differenceOffset = findFirstDifference(lines[lineIndex]!, removedLine);
    changeOffsetByLine.set(lines[lineIndex]!, differenceOffset);
    changeOffsetByLine.set(removedLine, differenceOffset);
  }
  return lines.map(
    (line) => line.slice(0, 1) + truncateLineAroundOffset(line.slice(1), changeOffsetByLine.get(line) ?? 0),
  );
}

function findFirstDifference(a: string, b: string): number {
  let offset = 1;
  while (offset < a.length && a[offset] === b[offset]) offset++;
  return offset - 1;
}

function truncateLineAroundOffset(line: string, changeOffset: number): string {
  if (line.length <= MAX_LINE_LENGTH) return line;
  const startOffset = Math.max(0, changeOffset - CHARACTERS_BEFORE_CHANGE);
  const excerpt = line.slice(startOffset, startOffset + MAX_LINE_LENGTH).toWellFormed();
  return `${startOffset > 0 ? '…' : ''}${excerpt}… (${line.length} characters)`;
}

/** Returns a value for `--json`: the decoded object for a Kubernetes value, and the exact bytes otherwise. */
export function toValueDocument(value: ReadValue | undefined, hideSecrets: SecretHider) {
  if (value === undefined) return null;
  const { bytes, content } = value;
  if (content.is !== 'object') return toTextOrBase64Field('value', bytes);
  const { object, unknownFields } = content.object;
  return { object: hideSecrets(object), unknownFields };
}
