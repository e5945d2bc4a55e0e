import { formatMany } from '../ui/format.ts';

/** An address has room for so many characters, and a request for so many keys. */
const MOST = { characters: 6000, keys: 500 };

/** What others lie in, or are made of, comes before them. */
const FIRST = [/\/customresourcedefinitions\//, /\/namespaces\/[^/]*$/, /\/serviceaccounts\//];

/** Keys in so many requests as they need. */
export function batchesOf(keys: readonly string[], most = MOST): string[][] {
  const rank = (key: string): number => FIRST.findIndex((pattern) => pattern.test(key)) >>> 0;
  const batches: string[][] = [];
  let characters = Infinity;
  for (const key of keys.toSorted((a, b) => rank(a) - rank(b))) {
    const length = encodeURIComponent(key).length + '&key='.length;
    if (characters + length > most.characters || batches.at(-1)!.length >= most.keys) {
      batches.push([]);
      characters = 0;
    }
    batches.at(-1)!.push(key);
    characters += length;
  }
  return batches;
}

/** `2 objects and all in 1 folder`: a key that ends with a slash stands for all below it. */
export function sayKeys(keys: readonly string[]): string {
  const folders = keys.filter((key) => key.endsWith('/')).length;
  return [
    ...(keys.length > folders ? [formatMany(keys.length - folders, 'object')] : []),
    ...(folders > 0 ? [`all in ${formatMany(folders, 'folder')}`] : []),
  ].join(' and ');
}
