/** Environment variables by name. */
export type Variables = ReadonlyMap<string, string>;

/** Whether a text contains a value that is only known at run time, such as `$(hostname)` or `${UNKNOWN}`. */
export function hasUnresolvedExpansion(text: string): boolean {
  return /\$[({\w]/.test(text);
}

/**
 * Splits a shell script into simple commands, and each into words. It runs nothing and ignores control flow,
 * which is enough to find the command that a wrapper script starts. `$(hostname)` and unknown variables are
 * kept as written.
 *
 * @param variables the initial variables. Assignments in the script update this map
 */
export function* parseShellCommands(
  script: string,
  variables: Map<string, string>,
): Generator<string[], void, undefined> {
  let words: string[] = [];
  let word: string | undefined;
  let offset = 0;
  const finishCurrentWord = (): void => {
    if (word !== undefined) words.push(word);
    word = undefined;
  };
  while (offset < script.length) {
    const char = script[offset]!;
    const nextCharacter = script[offset + 1];
    if (char === '\\') {
      // A backslash before a newline continues the line.
      if (nextCharacter !== '\n') word = (word ?? '') + (nextCharacter ?? '');
      offset += 2;
    } else if (char === "'") {
      const closingQuoteIndex = findCharOrEnd(script, offset + 1, "'");
      word = (word ?? '') + script.slice(offset + 1, closingQuoteIndex);
      offset = closingQuoteIndex + 1;
    } else if (char === '"') {
      const quotedPart = readDoubleQuotedString(script, offset + 1, variables);
      word = (word ?? '') + quotedPart.text;
      offset = quotedPart.end;
    } else if (char === '$' || char === '`') {
      const expansion = readShellExpansion(script, offset, variables);
      word = (word ?? '') + expansion.text;
      offset = expansion.end;
    } else if (char === '#' && word === undefined) {
      offset = findCharOrEnd(script, offset, '\n');
    } else if (char === '>' || char === '<') {
      // A redirection, including the descriptor before it as in `2>&1`, is not a word of the command.
      if (word === undefined || !/^\d$/.test(word)) finishCurrentWord();
      word = undefined;
      offset = endOfRedirection(script, offset);
    } else if (/[\n;&|()]/.test(char)) {
      finishCurrentWord();
      if (words.length > 0) {
        applyAssignments(words, variables);
        yield words;
      }
      words = [];
      offset += 1;
    } else if (/\s/.test(char)) {
      finishCurrentWord();
      offset += 1;
    } else {
      word = (word ?? '') + char;
      offset += 1;
    }
  }
  finishCurrentWord();
  if (words.length > 0) yield words;
}

/** Applies `NAME=value` and `export NAME=value`. */
function applyAssignments(words: readonly string[], variables: Map<string, string>): void {
  const assignments = words[0] === 'export' ? words.slice(1) : words;
  const assignmentMatches = assignments.map((word) => /^([A-Za-z_]\w*)=(.*)$/s.exec(word));
  // Assignments before a command apply only to that command.
  if (assignmentMatches.includes(null)) return;
  for (const assignmentMatch of assignmentMatches) variables.set(assignmentMatch![1]!, assignmentMatch![2]!);
}

function readDoubleQuotedString(
  script: string,
  from: number,
  variables: Variables,
): { text: string; end: number } {
  let text = '';
  let offset = from;
  while (offset < script.length && script[offset] !== '"') {
    const char = script[offset]!;
    if (char === '\\') {
      const nextCharacter = script[offset + 1] ?? '';
      if (nextCharacter !== '\n')
        text += /["$`\\]/.test(nextCharacter) ? nextCharacter : char + nextCharacter;
      offset += 2;
    } else if (char === '$' || char === '`') {
      const expansion = readShellExpansion(script, offset, variables);
      text += expansion.text;
      offset = expansion.end;
    } else {
      text += char;
      offset += 1;
    }
  }
  return { text, end: offset + 1 };
}

function readShellExpansion(
  script: string,
  from: number,
  variables: Variables,
): { text: string; end: number } {
  if (script[from] === '`') {
    const end = findCharOrEnd(script, from + 1, '`') + 1;
    return { text: `$(${script.slice(from + 1, end - 1)})`, end };
  }
  if (script[from + 1] === '(') {
    const end = endOfParentheses(script, from + 1);
    return { text: script.slice(from, end), end };
  }
  const variableMatch = /^\$(?:\{(\w+)\}|(\w+))/.exec(script.slice(from, from + 200));
  if (variableMatch !== null) {
    const name = variableMatch[1] ?? variableMatch[2]!;
    return { text: variables.get(name) ?? `\${${name}}`, end: from + variableMatch[0].length };
  }
  return { text: '$', end: from + 1 };
}

function endOfParentheses(script: string, from: number): number {
  let depth = 0;
  for (let offset = from; offset < script.length; offset++) {
    if (script[offset] === '(') depth += 1;
    else if (script[offset] === ')' && --depth === 0) return offset + 1;
  }
  return script.length;
}

function endOfRedirection(script: string, from: number): number {
  return from + /^[<>&|]+[ \t]*[^\s;&|()<>]*/.exec(script.slice(from))![0].length;
}

function findCharOrEnd(script: string, from: number, char: string): number {
  const end = script.indexOf(char, from);
  return end < 0 ? script.length : end;
}
