import { type components } from '@etcd-kloset/client';
import { type TreeNodeData } from '@mantine/core';
import { type Key, toKey, formatKey } from '../../ui/printable.ts';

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
