/* Builds the commands that revert a burst, or an earlier revert. */
import { type CommandOptions, suggestCommand } from '@etcd-kloset/errors';
import { type ObjectKey } from '@etcd-kloset/kubernetes';
import { UNFINISHED_MANAGER } from '../cluster/kube-api.ts';
import { formatResource } from '../objects/object-fields.ts';
import { type ChangeType } from './classify-change.ts';
import { DELETIONS } from './writes.ts';

/** The changes of the revisions greater than `from`, up to and including `to`. */
export interface ChangeRange {
  readonly from: number;
  readonly to: number;
  readonly changes: readonly { readonly place: ObjectKey; readonly type: ChangeType }[];
}

const MAX_NAMES = 3;
const MAX_SELECTORS = 12;

/** `--by` keeps out what others wrote in the same revisions. The other selectors show the reader what is affected. */
export function buildRevertCommand(
  { from, to, changes }: ChangeRange,
  authors: readonly string[],
  options: CommandOptions['revert'],
  listsAllNames = false,
): string {
  const toSelector = (select: (place: ObjectKey) => string | undefined): string | undefined => {
    const values = new Set(changes.map(({ place }) => select(place)));
    const isTooLong = values.size > MAX_SELECTORS && !listsAllNames;
    return values.has(undefined) || isTooLong ? undefined : [...values].sort().join(',');
  };
  return suggestCommand('revert', [`${from}..${to}`], {
    namespace: toSelector(({ resource, namespace, name }) => (resource === 'namespaces' ? name : namespace)),
    kind: toSelector(formatResource),
    name:
      changes.length > MAX_NAMES && !listsAllNames
        ? undefined
        : toSelector(({ name }) => (/[\s,;]/.test(name!) ? undefined : name)),
    by: authors,
    deleteCreated: changes.some(({ type }) => type === 'created') || undefined,
    ...options,
  });
}

/** A deletion has no field manager, so only the names of the objects tell a revert's deletions from those of others. */
export function buildUndoCommand(writes: ChangeRange, options: CommandOptions['revert']): string {
  const hasDeletions = writes.changes.some(({ type }) => type === 'deleted');
  const authors = [UNFINISHED_MANAGER, ...(hasDeletions ? [DELETIONS] : [])];
  return buildRevertCommand(writes, authors, options, hasDeletions);
}
