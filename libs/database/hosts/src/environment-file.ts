/* Reads and edits files in the format of systemd's `EnvironmentFile=`, which systemd.exec(5) describes. A line may also begin with `export`. */

export type Variables = Readonly<Record<string, string>>;

/** A name, and a value that may begin with a quoted part. Quotes and a backslash can continue a value on the next line. */
const ASSIGNMENT =
  /^[ \t\u00a0]*(?:export[ \t\u00a0]+)?([A-Za-z_]\w*)[ \t\u00a0]*=[ \t\u00a0]*(?:'([^']*)'|"((?:[^"\\]|\\[^])*)")?((?:[^\\\n]|\\[^])*)(?:\n|$)/gm;

export function parseEnvironmentFile(text: string): Variables {
  const unescape = (_escape: string, character: string): string => (character === '\n' ? '' : character);
  return Object.fromEntries(
    Array.from(
      normalizeNewlines(text).matchAll(ASSIGNMENT),
      ([, name, singleQuoted = '', doubleQuoted = '', unquoted]) => [
        name!,
        singleQuoted +
          doubleQuoted.replace(/\\(["\\`$\n])/g, unescape) +
          unquoted!.trimEnd().replace(/\\([^])/g, unescape),
      ],
    ),
  );
}

/** Returns the variables of the `export` lines, which systemd itself skips. */
export function parseExportedVariables(text: string): Variables {
  return Object.fromEntries(
    Object.entries(parseEnvironmentFile(text)).filter(([name]) =>
      new RegExp(`^\\s*export\\s+${name}\\s*=`, 'm').test(text),
    ),
  );
}

/** Returns the numbers of the lines that are neither assignments, comments nor empty. */
export function listUnreadableLines(text: string): number[] {
  return normalizeNewlines(text)
    .replace(ASSIGNMENT, (assignment) => assignment.replace(/[^\n]/g, ''))
    .split('\n')
    .flatMap((line, index) => (/^\s*([#;]|$)/.test(line) ? [] : index + 1));
}

/** Sets variables, or removes those that are undefined. Comments and all other lines stay as they are. */
export function updateEnvironmentFile(
  text: string,
  changes: Readonly<Record<string, string | undefined>>,
): string {
  const currentVariables = parseEnvironmentFile(text);
  const formatLine = (name: string): string =>
    changes[name] === undefined ? '' : `${name}=${quoteValue(changes[name])}\n`;
  const editedText = normalizeNewlines(text).replace(ASSIGNMENT, (line, name: string) =>
    name in changes && changes[name] !== currentVariables[name] ? formatLine(name) : line,
  );
  const addedNames = Object.keys(changes).filter((name) => !(name in currentVariables));
  return editedText.replace(/[^\n]$/, '$&\n') + addedNames.map(formatLine).join('');
}

/** Quotes the value in a form that systemd and a shell read identically, so the file can also be sourced. */
function quoteValue(value: string): string {
  return /^[\w@%+=:,./-]*$/.test(value) ? value : `"${value.replace(/["\\`$]/g, '\\$&')}"`;
}

function normalizeNewlines(text: string): string {
  return text.replace(/\r\n?/g, '\n');
}
