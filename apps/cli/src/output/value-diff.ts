import { createHash } from 'node:crypto';
import {
  maskSecrets,
  parseJson,
  type ObjectKey,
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
  readonly showSecrets?: boolean | undefined;
}

/**
 * Formats a key as a kubectl name, such as `deployments/web -n shop`, or as a plain key if it is not a
 * Kubernetes object.
 *
 * @param key the key's bytes as a Latin-1 string
 */
export function formatKeyName(key: string, place: ObjectKey | undefined): string {
  if (place?.name === undefined || !/^[ -~]*$/.test(key)) return formatKey(key);
  const { namespace, name } = place;
  return `${formatKind(place)}/${name}${namespace === undefined ? '' : ` -n ${namespace}`}`;
}

export function formatKind({ group = '', resource }: ObjectKey): string {
  // A custom API group may reuse the name of a built-in resource, so its name is appended.
  const isOwn = !group.includes('.') || group.endsWith('.k8s.io');
  return isOwn ? resource : `${resource}.${group}`;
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
  const [oldText, now] = formatBothValues(before, after, options);
  if (oldText === now) return [];
  if (oldText === undefined || now === undefined) {
    const sign = oldText === undefined ? '+' : '-';
    return splitLines(oldText ?? now ?? '').map((line) => `${sign}${truncateAround(line, 0)}`);
  }
  const patch = structuredPatch('', '', oldText, now, '', '', { context: 3, timeout: DIFF_TIMEOUT_MS });
  if (patch === undefined) return [...prefixLines('-', oldText), ...prefixLines('+', now)];
  const isYaml = after?.content.is === 'object';
  return patch.hunks.flatMap(({ lines, newStart }) => {
    const first = newStart - 1 + lines.findIndex((line) => !line.startsWith(' '));
    const place = isYaml ? yamlPathAt(splitLines(now), first) : `line ${first + 1}`;
    return [place === '' ? '@@' : `@@ ${place}`, ...truncateLongLines(lines)];
  });
}

export const diffLineStyle: LineStyler = (line) => {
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
    const indented = texts.map((text) => text && indentedJson(text));
    const isJson = texts.every((text, i) => text === undefined || indented[i] !== undefined);
    if (isJson && indented[0] !== indented[1]) return indented;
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
      return `${indentedJson(content.text) ?? content.text}\n`;
    case 'bytes': {
      const { what = 'Binary data.' } = content;
      const digest = createHash('sha256').update(bytes).digest('hex');
      return `${formatBytes(bytes.length)}, SHA-256 ${digest}\n${what}\n`;
    }
  }
}

function formatObject(
  { object: { object, unknownFields } }: Extract<Content, { is: 'object' }>,
  { withNoise, showSecrets }: ValueTextOptions,
): string {
  const shownObject = withNoise === true ? object : withoutNoise(object);
  const unknown = unknownFields.map((field) => `# unknown field: ${field}\n`).join('');
  return toYaml(showSecrets === true ? shownObject : maskSecrets(shownObject)) + unknown;
}

/** Indents JSON, because a diff of single-line JSON is unreadable. Returns undefined for other text. */
function indentedJson(text: string): string | undefined {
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
  return splitLines(text).map((line) => sign + truncateAround(line, 0));
}

/** Returns the path of the YAML fields that enclose a line, such as `spec.template.spec`. */
function yamlPathAt(lines: readonly string[], line: number): string {
  const path: string[] = [];
  let depth = yamlDepth(lines[line] ?? '');
  for (let at = line - 1; at >= 0 && depth > 0; at--) {
    const [, indent, name] = /^( *(?:- )*)([^\s:]+):(?: \|[-+]?)?$/.exec(lines[at]!) ?? [];
    if (indent === undefined || yamlDepth(lines[at]!) >= depth) continue;
    depth = yamlDepth(lines[at]!);
    path.unshift(name!);
  }
  return path.join('.');
}

/** A list item has the same indentation as its parent field, so it counts as half a level deeper. */
function yamlDepth(line: string): number {
  return /^ */.exec(line)![0].length * 2 + (/^ *- /.test(line) ? 1 : 0);
}

const MAX_LINE_LENGTH = 400;
const BEFORE_CHANGE = 80;

/** Truncates long lines to the part around their first difference. */
function truncateLongLines(lines: readonly string[]): string[] {
  const removed: string[] = [];
  const counterparts = new Map<number, string>();
  let added = 0;
  for (const [at, line] of lines.entries()) {
    if (line.startsWith('-')) removed.push(line);
    else if (line.startsWith('+')) counterparts.set(at, removed[added++] ?? '');
    else added = removed.length = 0;
  }
  const changeIn = new Map<string, number>();
  for (const [at, otherLine] of counterparts) {
    const from = firstDifference(lines[at]!, otherLine);
    changeIn.set(lines[at]!, from);
    changeIn.set(otherLine, from);
  }
  return lines.map((line) => line.slice(0, 1) + truncateAround(line.slice(1), changeIn.get(line) ?? 0));
}

function firstDifference(a: string, b: string): number {
  let at = 1;
  while (at < a.length && a[at] === b[at]) at++;
  return at - 1;
}

function truncateAround(line: string, change: number): string {
  if (line.length <= MAX_LINE_LENGTH) return line;
  const from = Math.max(0, change - BEFORE_CHANGE);
  const part = line.slice(from, from + MAX_LINE_LENGTH).toWellFormed();
  return `${from > 0 ? '…' : ''}${part}… (${line.length} characters)`;
}

/** Returns a value for `--json`: the decoded object for a Kubernetes value, and the exact bytes otherwise. */
export function valueDocument(value: ReadValue | undefined, showSecrets: boolean) {
  if (value === undefined) return null;
  const { bytes, content } = value;
  if (content.is !== 'object') return toTextOrBase64Field('value', bytes);
  const { object, unknownFields } = content.object;
  return { object: showSecrets ? object : maskSecrets(object), unknownFields };
}
