import { type components } from '@etcd-kloset/client';
import { type TreeNodeData } from '@mantine/core';
import { type Key, toKey, formatKey } from '../../ui/printable.ts';

export type Namespace = components['schemas']['NamespaceSummary'];
type Level = components['schemas']['KeyLevel'];

/** The pages of one folder that have been loaded so far. */
export interface Loaded {
  readonly items: readonly Level[];
  readonly next?: string | undefined;
}

/** The data behind one row of the tree. */
export interface TreeLine {
  readonly key: Key;
  readonly lineKind: 'key' | 'folder' | 'more';
  readonly keyCount: number;
  /** Set for a namespace: the keys and prefixes that its checkbox selects. */
  readonly parts?: readonly string[];
  readonly size: number;
  /** The size relative to the largest sibling, from 0 to 1. */
  readonly relativeSize: number;
}

/** @param loadedFolders the loaded folders, by their prefix */
export function buildTreeNodes(
  loadedFolders: Readonly<Record<string, Loaded>>,
  prefix: string,
): TreeNodeData[] {
  const { items, next: nextCursor } = loadedFolders[prefix]!;
  const largestSize = Math.max(1, ...items.map(({ size }) => size));
  const nodes = items.map((keyOrFolder): TreeNodeData => {
    const isKey = 'version' in keyOrFolder;
    const key = isKey
      ? toKey(keyOrFolder.key, keyOrFolder.keyBase64)
      : toKey(keyOrFolder.prefix, keyOrFolder.prefixBase64);
    const { text: keyText, base64: isKeyBase64 } = key;
    const isBelowPrefix = !isKeyBase64 && keyText.length > prefix.length && keyText.startsWith(prefix);
    const treeLine: TreeLine = {
      key,
      lineKind: isKey ? 'key' : 'folder',
      keyCount: isKey ? 1 : keyOrFolder.keys,
      size: keyOrFolder.size,
      relativeSize: keyOrFolder.size / largestSize,
    };
    return {
      value: isKeyBase64 ? `\0${keyText}` : keyText,
      label: formatKey(isBelowPrefix ? { text: keyText.slice(prefix.length), base64: isKeyBase64 } : key),
      nodeProps: treeLine,
      ...(!isKey && { hasChildren: !isKeyBase64 }),
      ...(!isKey &&
        isBelowPrefix &&
        keyText in loadedFolders && { children: buildTreeNodes(loadedFolders, keyText) }),
    };
  });
  if (nextCursor === undefined) return nodes;
  const loadMoreLine: TreeLine = {
    key: { text: prefix, base64: false },
    lineKind: 'more',
    keyCount: 0,
    size: 0,
    relativeSize: 0,
  };
  return [...nodes, { value: `\0more ${prefix}`, label: 'Show more', nodeProps: loadMoreLine }];
}

/** The tree of a Kubernetes cluster: its namespaces, their kinds, and the objects of the loaded kinds. */
export function buildNamespaceNodes(
  namespaces: readonly Namespace[],
  loadedFolders: Readonly<Record<string, Loaded>>,
): TreeNodeData[] {
  const sum = ({ kinds }: Namespace, field: 'keys' | 'size'): number =>
    kinds.reduce((total, kind) => total + kind[field], 0);
  const largestSize = namespaces.reduce((largest, each) => Math.max(largest, sum(each, 'size')), 1);
  const toLine = (text: string, keyCount: number, size: number): TreeLine => ({
    key: { text, base64: false },
    lineKind: 'folder',
    keyCount,
    size,
    relativeSize: size / largestSize,
  });
  return namespaces.map((each) => {
    const { namespace, key, kinds } = each;
    const value = `\0namespace ${namespace}`;
    return {
      value,
      label: namespace === '' ? 'Cluster-wide objects' : namespace,
      nodeProps: {
        ...toLine(value, sum(each, 'keys'), sum(each, 'size')),
        parts: [...(key === undefined ? [] : [key]), ...kinds.map(({ prefix }) => prefix)],
      },
      children: kinds.map(({ kind, prefix, keys, size }) => ({
        value: prefix,
        label: kind,
        nodeProps: toLine(prefix, keys, size),
        hasChildren: true,
        ...(prefix in loadedFolders && { children: buildTreeNodes(loadedFolders, prefix) }),
      })),
    };
  });
}
