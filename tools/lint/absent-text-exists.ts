/**
 * An assertion that some text is absent can never fail once the product words that text differently. This rule
 * therefore requires the text to occur in the product's source, or elsewhere in the test file: as input, or in an
 * assertion that it is present.
 */
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import type { Rule } from 'eslint';
import type { CallExpression, Literal, Node } from 'estree';

const PRODUCT_FILES = ['{apps,libs/*}/*/src/**/*.{ts,tsx}', 'charts/*/{templates,files}/**/*.*'];
/** Tests and their support, and the generated client types, which only repeat the API's descriptions. */
const OTHER_FILES = /[.-]spec\.tsx?$|\/(testing|spec-support|conformance)\/|\/api-types\.ts$/;
const COMMENT_LINES = /^\s*(\/\/|\/?\*).*$/gm;

const TEXT_MATCHERS = /^(toContain|toContainEqual|toMatch|stringContaining|stringMatching)$/;
/** Ends an assertion that a search found nothing. */
const NOTHING_FOUND = /^\.(toEqual\(\[\]\)|toBe\((false|0)\)|toHaveLength\(0\)|toBeUndefined\(\))$/;
const SEARCH_METHODS = /^(includes|startsWith|endsWith|match|getByText|getByLabel)$/;

const productTexts = new Map<string, string>();

export const absentTextExists: Rule.RuleModule = {
  meta: {
    type: 'problem',
    messages: {
      unknown:
        'This asserts that {{text}} is absent, but neither the product nor the rest of this file has that text. Use the words that the product prints.',
    },
  },
  create(context) {
    const { sourceCode } = context;
    const absentTexts: Literal[] = [];
    return {
      Literal(node) {
        if (isAssertedAbsent(node, (each) => sourceCode.getText(each))) absentTexts.push(node);
      },
      'Program:exit'() {
        if (absentTexts.length === 0) return;
        const restOfFile = absentTexts
          .reduceRight((text, { range }) => text.slice(0, range![0]) + text.slice(range![1]), sourceCode.text)
          .replace(COMMENT_LINES, '');
        const sources = [restOfFile, readProductText(context.cwd)];
        for (const node of absentTexts)
          for (const pattern of listPatterns(node.value))
            if (!sources.some((source) => occursIn(source, pattern)))
              context.report({ node, messageId: 'unknown', data: { text: `"${String(pattern)}"` } });
      },
    };
  },
};

function isAssertedAbsent(literal: Rule.Node, getText: (node: Node) => string): boolean {
  let isSearchTerm = false;
  for (let node = literal; node.parent !== null; node = node.parent) {
    const { parent } = node;
    if (node === literal) isSearchTerm = isUsedInSearch(literal, parent);
    if (parent.type !== 'CallExpression' || parent.callee === node) continue;
    const callee = getText(parent.callee);
    if (
      node === literal &&
      TEXT_MATCHERS.test(getMethodName(parent)) &&
      /\.not\.\w+$/.test(callee.replace(/\s/g, ''))
    )
      return true;
    if (callee === 'expect' && parent.parent.parent !== null)
      return isSearchTerm && NOTHING_FOUND.test(getText(parent.parent.parent).slice(getText(parent).length));
  }
  return false;
}

function isUsedInSearch(literal: Node, parent: Node): boolean {
  switch (parent.type) {
    case 'CallExpression':
      return SEARCH_METHODS.test(getMethodName(parent));
    case 'BinaryExpression':
      return parent.operator === '===';
    case 'MemberExpression':
      return 'regex' in literal;
    case 'Property':
      // These options select elements in the browser tests.
      return parent.key.type === 'Identifier' && /^(name|hasText)$/.test(parent.key.name);
    default:
      return false;
  }
}

function getMethodName({ callee }: CallExpression): string {
  return callee.type === 'MemberExpression' && callee.property.type === 'Identifier'
    ? callee.property.name
    : '';
}

/**
 * Lists the alternatives that must each occur. An alternative without a word describes a shape, such as a control
 * character or a stack frame, which no rewording changes.
 */
function listPatterns(value: Literal['value']): (string | RegExp)[] {
  if (typeof value === 'string') return [value];
  if (!(value instanceof RegExp)) return [];
  const withoutClasses = (source: string): string => source.replace(/\\[pu]\{\w+\}|\\.|\[.*?\]/g, ' ');
  const alternatives = /[()]|\\\|/.test(value.source) ? [value.source] : value.source.split('|');
  return alternatives
    .filter((source) => /[a-z]{3}/i.test(withoutClasses(source)))
    .map((source) => new RegExp(source.replace(/^\^|\$$/g, ''), value.flags));
}

function occursIn(source: string, pattern: string | RegExp): boolean {
  return typeof pattern === 'string' ? source.includes(pattern) : source.search(pattern) !== -1;
}

function readProductText(root: string): string {
  const text =
    productTexts.get(root) ??
    globSync(PRODUCT_FILES, { cwd: root })
      .filter((file) => !OTHER_FILES.test(file))
      .map((file) => readFileSync(path.join(root, file), 'utf8').replace(COMMENT_LINES, ''))
      .join('\n');
  productTexts.set(root, text);
  return text;
}
