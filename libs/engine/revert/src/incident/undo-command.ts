/* Builds the command that undoes a revert. */
import { type CommandOptions, suggestCommand } from '@etcd-kloset/errors';
import { type ObjectKey } from '@etcd-kloset/kubernetes';
import { UNFINISHED_MANAGER } from '../cluster/kube-api.ts';
import { formatResource, getNamespace } from '../objects/object-fields.ts';
import { type ChangeType } from './classify-change.ts';
import { DELETIONS } from './writes.ts';

/** The changes of the revisions greater than `from`, up to and including `to`. */
export interface ChangeRange {
  readonly from: number;
  readonly to: number;
  readonly changes: readonly {
    readonly place: ObjectKey;
    readonly type: ChangeType;
    /** The UID that the object had before the change, if it existed. */
    readonly uid?: string;
  }[];
}

const MAX_NAMES = 3;
const MAX_SELECTORS = 12;

/** A deletion has no field manager, so only the names of the objects tell a revert's deletions from those of others. */
export function buildUndoCommand(
  { from, to, changes }: ChangeRange,
  options: CommandOptions['revert'],
): string {
  const hasDeletions = changes.some(({ type }) => type === 'deleted');
  const toSelector = (select: (place: ObjectKey) => string | undefined): string | undefined => {
    const values = new Set(changes.map(({ place }) => select(place)));
    const isTooLong = values.size > MAX_SELECTORS && !hasDeletions;
    return values.has(undefined) || isTooLong ? undefined : [...values].sort().join(',');
  };
  return suggestCommand('revert', [`${from}..${to}`], {
    namespace: toSelector(getNamespace),
    kind: toSelector(formatResource),
    name:
      changes.length > MAX_NAMES && !hasDeletions
        ? undefined
        : toSelector(({ name }) => (/[\s,;]/.test(name!) ? undefined : name)),
    by: [UNFINISHED_MANAGER, ...(hasDeletions ? [DELETIONS] : [])],
    deleteCreated: changes.some(({ type }) => type === 'created') || undefined,
    ...options,
  });
}
