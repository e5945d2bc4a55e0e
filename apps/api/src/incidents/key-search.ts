import { parseObjectKey } from '@etcd-kloset/kubernetes';

/** Returns a test for Latin-1 keys. Each word of the search must occur in the key or in the name of its resource. */
export function createKeyMatcher(search: string): (key: string, prefixes: readonly string[]) => boolean {
  const searchWords = toLowerAscii(Buffer.from(search).toString('latin1'))
    .split(' ')
    .filter((word) => word !== '');
  return (key, prefixes) => {
    if (searchWords.length === 0) return true;
    // A key does not always name its resource: it has `minions` for a Node, and no group for a Deployment.
    const { resource = '', group = '' } = parseObjectKey(key, prefixes) ?? {};
    // Most kinds are a prefix of their resource name. A kind such as NetworkPolicy is not.
    const singularResourceName = resource.replace(/ies$/, 'y');
    const searchableText = toLowerAscii(`${key} ${resource}.${group} ${singularResourceName}`);
    return searchWords.every((word) => searchableText.includes(word));
  };
}

/** Lowercases only ASCII letters, because `toLowerCase` would also change the bytes of other UTF-8 characters. */
function toLowerAscii(text: string): string {
  return text.replaceAll(/[A-Z]+/g, (letters) => letters.toLowerCase());
}
