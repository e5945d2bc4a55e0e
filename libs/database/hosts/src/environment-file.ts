/* Reads and edits files in the format of systemd's `EnvironmentFile=`, which systemd.exec(5) describes. A line may also begin with `export`. */
import { FORMER_VARIABLES } from './former-variables.ts';

export type Variables = Readonly<Record<string, string>>;

/** A name, and a value that may begin with a quoted part. Quotes and a backslash can continue a value on the next line. */
const ASSIGNMENT =
  /^[ \t\u00a0]*(?:export[ \t\u00a0]+)?([A-Za-z_]\w*)[ \t\u00a0]*=[ \t\u00a0]*(?:'([^']*)'|"((?:[^"\\]|\\[^])*)")?((?:[^\\\n]|\\[^])*)(?:\n|$)/gm;

/** Returns the variables under their current names. */
export function parseEnvironmentFile(text: string): Variables {
  const variables = { ...parseAssignments(text) };
  for (const [name, formerName] of Object.entries(FORMER_VARIABLES))
    if (!variables[name] && variables[formerName]) variables[name] = variables[formerName];
  const formerNames = Object.values(FORMER_VARIABLES);
  return Object.fromEntries(Object.entries(variables).filter(([name]) => !formerNames.includes(name)));
}

function parseAssignments(text: string): Variables {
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

/** Returns the variables that systemd does not set: those of the `export` lines, and those with a former name. */
export function parseExportedVariables(text: string): Variables {
  const assignments = parseAssignments(text);
  return Object.fromEntries(
    Object.entries(parseEnvironmentFile(text)).filter(
      ([name, value]) =>
        assignments[name] !== value || new RegExp(`^\\s*export\\s+${name}\\s*=`, 'm').test(text),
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
  const currentVariables = parseAssignments(text);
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
