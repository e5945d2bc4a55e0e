/* Finds the objects whose last version before a change may lie in a gap of the change log. */
import { getAtPath } from '@etcd-kloset/kubernetes';
import { type History, type KeyHistory } from './history.ts';
import { type ObjectChange } from './object-changes.ts';

export function flagMissingVersions(
  { keys, gaps }: History,
  changes: readonly ObjectChange[],
): ObjectChange[] {
  const historiesByKey = new Map<string, KeyHistory>(
    gaps.length === 0 ? [] : keys.map((ofKey) => [ofKey.key, ofKey]),
  );
  return changes.map((change) => {
    const { key, version } = change;
    if (version?.value === undefined) return change;
    const next = historiesByKey.get(key)?.versions.find(({ revision }) => revision > version.revision);
    const gap = next && gaps.find(({ from, to }) => from < next.revision && next.revision <= to);
    // etcd counts the writes of a key, but a deletion does not show how many preceded it.
    const isNextWrite = next?.value?.entry.version === version.value.entry.version + 1;
    if (gap === undefined || isNextWrite || isNextGeneration(change)) return change;
    return {
      ...change,
      caveat: `The backup lacks the writes of revisions ${gap.from}..${gap.to}, so this version from before them may be outdated.`,
    };
  });
}

/** A workload's status changes all the time, whereas its generation counts only the changes of its spec. */
function isNextGeneration({ type, before, after }: ObjectChange): boolean {
  const [earlier, later] = [before, after].map((object) =>
    Number(getAtPath(object, 'metadata', 'generation')),
  );
  return type === 'changed' && later! - earlier! <= 1;
}
