import { breakCommand, findTrailingCommand } from './break-command.ts';

const JSON_LINE = /^\s*(?:[{[]|"[^"]*"(?::|,?$))/;
/** An indented command of another program is left to the terminal, whose wrapping does not affect a paste. */
const UNKNOWN_COMMAND = /^\s+(?!.*(?:\S {2}|\S[.:]$|[,.] ))[a-z/.].*(?: --?\w| && | \| |\$\()/;
/** The label of a field, or the marker of a list item. Further lines begin below the text that follows it. */
const LABEL = /^.{0,38}\S {2,}(?=\S)|^\s*(?:-|\d+\.) /;
/** Markers that every line must repeat. */
const COMMENT = /^\s*(?:#|\*{3}) /;

/** Wraps one line of prose. A command that does not fit gets lines of its own. */
export function wrapLine(line: string, width: number): string[] {
  if (line.length <= width) return [line];
  const commandPosition = findTrailingCommand(line);
  if (JSON_LINE.test(line) || (commandPosition === undefined && UNKNOWN_COMMAND.test(line))) return [line];
  const comment = COMMENT.exec(line)?.[0];
  if (comment !== undefined) return wrapProse(comment, line.slice(comment.length), comment, width);
  const label = LABEL.exec(line.slice(0, commandPosition))?.[0] ?? /^\s*/.exec(line)![0];
  const text = line.slice(label.length);
  // Further lines are always indented, so that a name or an error cannot fake a line of our output.
  const indent = ' '.repeat(label.length || 2);
  const commandStart = findTrailingCommand(text);
  if (commandStart === undefined) {
    // The answer to a question is typed after its final space.
    const lines = wrapProse(label, text, indent, width);
    return text.endsWith(' ') ? lines.with(-1, `${lines.at(-1)!} `) : lines;
  }
  if (commandStart === 0) {
    const [first, ...others] = breakCommand(text, ' '.repeat(label.length), width);
    return [label + first!.trimStart(), ...others];
  }
  return [
    ...wrapProse(label, text.slice(0, commandStart), indent, width),
    ...breakCommand(text.slice(commandStart), `${' '.repeat(label.length)}  `, width),
  ];
}

/** Text in backticks, and a date with its time, stay on one line. */
const WORD = /(?:`[^`]*`|\d{4}-\d\d-\d\d \d\d:|\S)+/g;

function wrapProse(label: string, text: string, indent: string, width: number): string[] {
  const lines: string[] = [];
  let [prefix, words] = [label, [] as string[]];
  const endLine = (): void => {
    if (words.length > 0 || prefix.trim() !== indent.trim()) lines.push((prefix + words.join(' ')).trimEnd());
    [prefix, words] = [indent, []];
  };
  for (const [word] of text.matchAll(WORD)) {
    const longCommand = indent.length + word.length > width ? /^`(.*)`[.,;]?$/.exec(word)?.[1] : undefined;
    if (longCommand !== undefined) {
      endLine();
      lines.push(...breakCommand(longCommand, `${indent}  `, width));
      continue;
    }
    if (words.length > 0 && (prefix + [...words, word].join(' ')).length > width) endLine();
    words.push(word);
  }
  endLine();
  return lines;
}
