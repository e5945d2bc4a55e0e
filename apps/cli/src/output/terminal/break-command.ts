/* Recognises shell commands in output, and breaks them into lines that a shell joins again. */

const PROGRAMS =
  'etcd-kloset|etcdctl|etcdutl|etcd(?= --)|kubectl|kubeadm|crictl|helm|talosctl|k3s|rke2|k0s|microk8s|oc|systemctl|journalctl|sudo|ssh|scp|export(?= \\w+=)|mkdir|chown|cp|mv|du|tar';
const COMMAND_START = new RegExp(`(?<=^\\s*|: +)(?:[A-Z][A-Z_]+=\\S+ )*(?:${PROGRAMS}) (?! )`);
/** A colon that ends a line ends a sentence, except in the destination of scp. */
const SENTENCE_END = /(?:\S\.|(?<!\bscp .*)\S:) ?$/;

/** Returns the position of the command with which a line ends. It fills the line or follows a colon. */
export function findTrailingCommand(line: string): number | undefined {
  return SENTENCE_END.test(line) ? undefined : COMMAND_START.exec(line)?.index;
}

/** Breaks only between words, and keeps an option with its value. A longer word therefore exceeds the width. */
export function breakCommand(command: string, indent: string, width: number): string[] {
  const [program, ...parts] = splitIntoWords(command).reduce<string[]>((joined, word) => {
    const option = joined.at(-1) ?? '';
    const isValue = /^--?[\w-]+$/.test(option) && !/^[-|&]/.test(word);
    return isValue && `${indent}  ${option} ${word} \\`.length <= width
      ? joined.with(-1, `${option} ${word}`)
      : [...joined, word];
  }, []);
  const lines: string[] = [];
  let line = indent + program!;
  for (const [index, part] of parts.entries()) {
    const continuation = index === parts.length - 1 ? '' : ' \\';
    if (`${line} ${part}${continuation}`.length <= width) line += ` ${part}`;
    else {
      lines.push(`${line} \\`);
      line = `${indent}  ${part}`;
    }
  }
  return [...lines, line];
}

/** Splits at the spaces that are neither quoted nor part of a comment. A backslash and a line break can replace those. */
function splitIntoWords(command: string): string[] {
  const words: string[] = [];
  const open: string[] = [];
  let start = 0;
  for (let at = 0; at < command.length; at++) {
    const [character, pair, inner] = [command[at], command.slice(at, at + 2), open.at(-1)];
    if (character === '\\' && inner !== "'") at++;
    else if (inner === "'" || inner === "$'") {
      if (character === "'") open.pop();
    } else if (pair === '$(' || (pair === "$'" && inner !== '"')) {
      open.push(pair);
      at++;
    } else if (character === (inner === '"' ? '"' : inner && ')')) open.pop();
    else if (inner === '"') continue;
    else if (character === '"' || character === "'") open.push(character);
    else if (pair === ' #') break;
    else if (character === ' ' && !open.includes('"')) {
      if (at > start) words.push(command.slice(start, at));
      start = at + 1;
    }
  }
  return start < command.length ? [...words, command.slice(start)] : words;
}
