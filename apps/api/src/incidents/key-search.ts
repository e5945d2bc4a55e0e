import { parseObjectKey } from '@etcd-kloset/kubernetes';

/** Returns a test for Latin-1 keys. Each word of the search must occur in the key or in the name of its resource. */
export function createKeyMatcher(search: string): (key: string, prefixes: readonly string[]) => boolean {
  const words = toLowerAscii(Buffer.from(search).toString('latin1'))
    .split(' ')
    .filter((word) => word !== '');
  return (key, prefixes) => {
    if (words.length === 0) return true;
    // A key does not always name its resource: it has `minions` for a Node, and no group for a Deployment.
    const { resource = '', group = '' } = parseObjectKey(key, prefixes) ?? {};
    // Most kinds are a prefix of their resource name. A kind such as NetworkPolicy is not.
    const singular = resource.replace(/ies$/, 'y');
    const text = toLowerAscii(`${key} ${resource}.${group} ${singular}`);
    return words.every((word) => text.includes(word));
  };
}

/** Lowercases only ASCII letters, because `toLowerCase` would also change the bytes of other UTF-8 characters. */
function toLowerAscii(text: string): string {
  return text.replaceAll(/[A-Z]+/g, (letters) => letters.toLowerCase());
}
