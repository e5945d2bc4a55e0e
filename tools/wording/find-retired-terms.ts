import ts from 'typescript';
import { RETIRED_TERMS } from './retired-terms.ts';

export interface Finding {
  readonly line: number;
  readonly found: string;
  readonly instead: string;
}

/** A piece of user-facing text, and its offset in the file. */
interface Passage {
  readonly start: number;
  readonly text: string;
}

const CODE_BLOCK = /^ *```[\s\S]*?^ *```/gm;
/** Code spans, single words in quotes, link targets, and references to the `moments` command. */
const LITERAL = /`[^`\n]*`|\\?"[\w-]+\\?"|'[\w-]+'|\]\([^)\s]*\)|etcd-kloset moments/g;

/** A comment with this text exempts its own line and the next one, for released or stored strings. */
const EXEMPTION = 'wording: released';

/** Returns the retired terms in the user-facing text of a file. The file name decides what counts as such text. */
export function findRetiredTerms(file: string, source: string): Finding[] {
  // Parsing is the expensive step, and a file without any retired word does not need it.
  if (!RETIRED_TERMS.some(({ pattern }) => source.search(pattern) >= 0)) return [];
  const lines = source.split('\n');
  return extractPassages(file, source)
    .flatMap(({ start, text }) => {
      const prose = blankOutMatches(text, LITERAL);
      return RETIRED_TERMS.flatMap(({ pattern, instead }) =>
        Array.from(prose.matchAll(pattern), (match) => ({
          line: source.slice(0, start + match.index).split('\n').length,
          found: match[0].replaceAll(/\s+/g, ' '),
          instead,
        })),
      );
    })
    .filter(({ line }) => ![lines[line - 2], lines[line - 1]].some((text) => text?.includes(EXEMPTION)))
    .sort((a, b) => a.line - b.line);
}

function extractPassages(file: string, source: string): Passage[] {
  if (/\.tsx?$/.test(file)) return extractFromTypeScript(file, source);
  if (file.endsWith('.md')) return [{ start: 0, text: blankOutMatches(source, CODE_BLOCK) }];
  // YAML, JSON and Helm templates: everything except template expressions, keys and one-word values.
  return [
    {
      start: 0,
      text: blankOutMatches(source, /\{\{[\s\S]*?\}\}|(?<=^[\s#-]*|[{,] )\w+:(?: \w+$)?|^\s*- \w+$/gm),
    },
  ];
}

/** Returns JSX text and string literals. A literal that is one lower-case word is an identifier, not prose. */
function extractFromTypeScript(file: string, source: string): Passage[] {
  const tree = ts.createSourceFile(file, source, ts.ScriptTarget.Latest);
  const passages: Passage[] = [];
  const visit = (node: ts.Node): void => {
    if (ts.isJsxAttribute(node) && node.name.getText(tree) === 'className') return;
    if (ts.isJsxText(node)) passages.push({ start: node.pos, text: node.text });
    else if (
      (ts.isStringLiteral(node) || ts.isTemplateLiteralToken(node)) &&
      /\s|^[A-Z][a-z]/.test(node.text)
    )
      passages.push({ start: node.getStart(tree), text: node.text });
    ts.forEachChild(node, visit);
  };
  visit(tree);
  return passages;
}

/** Replaces the matches with a filler of the same length, so that offsets stay valid. */
function blankOutMatches(text: string, pattern: RegExp): string {
  return text.replaceAll(pattern, (match) => '·'.repeat(match.length));
}
