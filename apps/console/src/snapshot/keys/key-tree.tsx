import { Anchor, Checkbox, Loader, Text, Tree, type TreeNodeData, useTree } from '@mantine/core';
import { type KeyboardEvent, useState } from 'react';
import { Link } from 'wouter';
import { buildClusterPath } from '../../ui/cluster-link.tsx';
import { describeError } from '../../ui/api-messages.ts';
import { ErrorAlert } from '../../ui/error-alert.tsx';
import { formatBytes, formatCountWithNoun } from '../../ui/format.ts';
import { canBeInManifest, type Key } from '../../ui/printable.ts';
import { QueryResult, Empty } from '../../ui/query-result.tsx';
import { type RestorePoint } from '../restore-point.ts';
import { type TreeLine } from './tree-nodes.ts';
import { type Range, useKeyTree } from './use-key-tree.ts';

interface KeyTreeProps {
  readonly point: RestorePoint;
  readonly range: Range;
  /** The key that is open in the object panel. */
  readonly openKey: string;
  /** Keys and prefixes. A prefix ends with a slash. */
  readonly selected: readonly string[];
  readonly onSelect: (selected: readonly string[]) => void;
  readonly onOpen: (key: Key) => void;
}

export function KeyTree({
  point,
  range: prefixAndSearch,
  openKey,
  selected,
  onSelect,
  onOpen,
}: KeyTreeProps) {
  const {
    root: rootFolderQuery,
    data: treeNodes,
    open: loadFolder,
    loadMore,
  } = useKeyTree(point, prefixAndSearch);
  const [loadMoreError, setLoadMoreError] = useState<unknown>();
  const toggleSelection = (node: TreeNodeData): void => {
    const parts = listParts(node);
    const others = selected.filter((each) => !parts.includes(each));
    onSelect(selected.length - others.length === parts.length ? others : [...others, ...parts]);
  };
  const treeController = useTree({
    checkedState: selected as string[],
    // The space bar changes one row. Rows that are not a key or a prefix have values that start with NUL.
    onCheckedStateChange: (next) => {
      const addedValue = next.find((value) => value.startsWith('\0'));
      const node = addedValue === undefined ? undefined : findTreeNode(treeNodes, addedValue);
      if (node === undefined) onSelect(next);
      else if ((node.nodeProps as TreeLine).parts !== undefined) toggleSelection(node);
    },
    checkStrictly: true,
    onLoadChildren: loadFolder,
  });
  const activateNode = (node: TreeNodeData): void => {
    const { lineKind, key } = node.nodeProps as TreeLine;
    if (lineKind === 'key') onOpen(key);
    else if (lineKind === 'folder') treeController.toggleExpanded(node.value);
    else loadMore(key.text).then(() => setLoadMoreError(undefined), setLoadMoreError);
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    const { value: focusedNodeValue } = (event.target as HTMLElement).dataset;
    const node = focusedNodeValue === undefined ? undefined : findTreeNode(treeNodes, focusedNodeValue);
    if (node !== undefined && event.key === 'Enter') activateNode(node);
  };
  return (
    <QueryResult query={rootFolderQuery}>
      {({ items }) =>
        items.length === 0 ? (
          <Empty title="No matching keys at this restore point">
            Looking for a deleted object? Search{' '}
            <Anchor
              component={Link}
              inherit
              underline="always"
              href={buildClusterPath(point.cluster, 'deleted', {
                search: prefixAndSearch.search || undefined,
              })}
            >
              Recently deleted
            </Anchor>
          </Empty>
        ) : (
          <>
            <Tree
              aria-label="Keys"
              data={treeNodes}
              tree={treeController}
              levelOffset="md"
              expandOnClick={false}
              expandOnSpace={false}
              checkOnSpace
              onKeyDown={onKeyDown}
              className="tree"
              renderNode={({ node, expanded, isLoading, loadError, elementProps }) => (
                <div
                  {...elementProps}
                  className={`${elementProps.className} tree-line`}
                  data-shown={(node.nodeProps as TreeLine).key.text === openKey || undefined}
                  onClick={(event) => {
                    elementProps.onClick(event);
                    activateNode(node);
                  }}
                >
                  <KeyTreeRow
                    node={node}
                    isExpanded={expanded}
                    isLoading={isLoading}
                    isSelected={listParts(node).every((part) => selected.includes(part))}
                    isInSelectedFolder={selected.some(
                      (each) => each.endsWith('/') && node.value.startsWith(each),
                    )}
                    onToggle={() => toggleSelection(node)}
                  />
                  {loadError !== null && (
                    <Text size="xs" c="var(--kloset-error)">
                      {describeError(loadError).detail} Collapse and expand the folder to retry.
                    </Text>
                  )}
                </div>
              )}
            />
            {loadMoreError !== undefined && <ErrorAlert error={loadMoreError} />}
          </>
        )
      }
    </QueryResult>
  );
}

interface LineProps {
  readonly node: TreeNodeData;
  readonly isExpanded: boolean;
  readonly isLoading: boolean;
  readonly isSelected: boolean;
  /** Whether the row is a selected folder or lies below one. */
  readonly isInSelectedFolder: boolean;
  readonly onToggle: () => void;
}

function KeyTreeRow({ node, isExpanded, isLoading, isSelected, isInSelectedFolder, onToggle }: LineProps) {
  const { lineKind, key, keyCount, size, relativeSize } = node.nodeProps as TreeLine;
  if (lineKind === 'more') return <span className="tree-more">{node.label}</span>;
  return (
    <>
      <span className="tree-arrow" data-expanded={isExpanded || undefined} aria-hidden>
        {lineKind === 'folder' && (isLoading ? <Loader size={10} /> : '›')}
      </span>
      <Checkbox
        size="xs"
        tabIndex={-1}
        aria-label={`Select ${node.label as string}`}
        checked={isSelected || isInSelectedFolder}
        disabled={!canBeInManifest(key) || (isInSelectedFolder && !isSelected)}
        onClick={(event) => event.stopPropagation()}
        onChange={onToggle}
      />
      <bdi className="tree-name">{node.label}</bdi>
      <span className="tree-size">
        {lineKind === 'folder' && (
          <span className="mantine-visible-from-sm">{formatCountWithNoun(keyCount, 'key')}, </span>
        )}
        {formatBytes(size)}
      </span>
      <span className="tree-bar" aria-hidden>
        <span style={{ width: `${100 * relativeSize}%` }} />
      </span>
    </>
  );
}

function listParts(node: TreeNodeData): readonly string[] {
  return (node.nodeProps as TreeLine).parts ?? [node.value];
}

function findTreeNode(nodes: readonly TreeNodeData[], value: string): TreeNodeData | undefined {
  for (const node of nodes) {
    const match = node.value === value ? node : findTreeNode(node.children ?? [], value);
    if (match !== undefined) return match;
  }
  return undefined;
}
