import { listBuiltInResources, type Resource } from './resources.ts';

/** The parts of the etcd key of a Kubernetes object. */
export interface ObjectKey {
  /** The API server's key prefix, with a slash at both ends. */
  readonly prefix: string;
  /** Absent for the core group and for keys that are not API resources. */
  readonly group?: string;
  /** The name that kubectl uses, such as `services` for keys under `services/specs`. */
  readonly resource: string;
  readonly namespace?: string;
  readonly name?: string;
}

let byKeyPath: ReadonlyMap<string, Resource> | undefined;

/**
 * Splits an etcd key into its parts. This is fast enough to run on every key of a large cluster.
 * @param key The key of an object, or a key prefix.
 * @param prefixes The key prefixes of the API servers, such as `/registry/`.
 * @returns undefined if the key is under none of the prefixes.
 */
export function parseObjectKey(key: string, prefixes: readonly string[]): ObjectKey | undefined {
  let longestMatchingPrefix = '';
  for (const candidatePrefix of prefixes)
    if (candidatePrefix.length > longestMatchingPrefix.length && key.startsWith(candidatePrefix))
      longestMatchingPrefix = candidatePrefix;
  const firstSegment = readSegment(key, longestMatchingPrefix.length);
  if (longestMatchingPrefix === '' || firstSegment === '') return undefined;
  // The list is reversed so that the first resource with a given path wins.
  byKeyPath ??= new Map(
    listBuiltInResources()
      .toReversed()
      .map((each) => [each.keyPath, each]),
  );
  const secondSegmentStart = longestMatchingPrefix.length + firstSegment.length + 1;
  const oneSegmentResource = byKeyPath.get(firstSegment);
  if (oneSegmentResource !== undefined)
    return buildObjectKey(
      longestMatchingPrefix,
      oneSegmentResource.group,
      oneSegmentResource.name,
      key,
      secondSegmentStart,
      oneSegmentResource.isNamespaced,
    );
  const secondSegment = readSegment(key, secondSegmentStart);
  const thirdSegmentStart = secondSegmentStart + secondSegment.length + 1;
  const twoSegmentResource = byKeyPath.get(`${firstSegment}/${secondSegment}`);
  if (twoSegmentResource !== undefined)
    return buildObjectKey(
      longestMatchingPrefix,
      twoSegmentResource.group,
      twoSegmentResource.name,
      key,
      thirdSegmentStart,
      twoSegmentResource.isNamespaced,
    );
  // The group of a custom resource always contains a dot.
  return firstSegment.includes('.')
    ? buildObjectKey(
        longestMatchingPrefix,
        firstSegment,
        secondSegment,
        key,
        thirdSegmentStart,
        key.includes('/', thirdSegmentStart),
      )
    : buildObjectKey(
        longestMatchingPrefix,
        '',
        firstSegment,
        key,
        secondSegmentStart,
        key.includes('/', secondSegmentStart),
      );
}

/** Returns the path segment that begins at `start`. */
function readSegment(key: string, start: number): string {
  const end = key.indexOf('/', start);
  return end < 0 ? key.slice(start) : key.slice(start, end);
}

/** @param start The offset of the namespace in the key, or of the name if there is no namespace. */
function buildObjectKey(
  prefix: string,
  group: string,
  resource: string,
  key: string,
  start: number,
  isNamespaced: boolean,
): ObjectKey {
  const namespace = isNamespaced ? readSegment(key, start) : '';
  const name = key.slice(isNamespaced ? start + namespace.length + 1 : start);
  return {
    prefix,
    group: group === '' ? undefined : group,
    resource,
    namespace: namespace === '' ? undefined : namespace,
    name: name === '' ? undefined : name,
  };
}
