/* Groups the pages of a version listing by object, for every backend that has versions. */
import { isValidNameSegment } from './object-name.ts';
import { type HistoryOptions, type ListedVersion, type ObjectHistory, type ObjectInfo } from './storage.ts';

export interface VersionPage {
  /** The versions of one object may continue on the next page. */
  readonly items: readonly {
    readonly name: string;
    readonly version?: ListedVersion;
    readonly deletedAt?: Date;
  }[];
  readonly isLast: boolean;
}

/** @param order the order in which the server lists the versions of one object */
export async function collectHistories(
  pages: AsyncIterable<VersionPage>,
  order: 'newest first' | 'oldest first',
  { after = '', filter = () => true, limit }: HistoryOptions,
): Promise<ObjectHistory[]> {
  const histories: ObjectHistory[] = [];
  const pending = new Map<string, { versions: ListedVersion[]; deletions: Date[] }>();
  let awaitedName: string | undefined;
  for await (const { items, isLast } of pages) {
    for (const { name, version, deletedAt } of items) {
      if (name <= after || !name.split('/').every(isValidNameSegment)) continue;
      const history = pending.get(name) ?? { versions: [], deletions: [] };
      pending.set(name, history);
      if (version !== undefined) history.versions.push(version);
      if (deletedAt !== undefined) history.deletions.push(deletedAt);
    }
    const names = [...pending.keys()].sort();
    const unfinishedName = isLast ? undefined : names.pop();
    for (const name of names) {
      const history = { name, ...pending.get(name)! };
      pending.delete(name);
      if (order === 'oldest first') history.versions.reverse();
      if (filter(history)) histories.push(history);
    }
    if (limit === undefined || histories.length === 0 || unfinishedName === undefined) continue;
    // An object must not escape a limited listing by having more versions than fit on the page.
    const { versions, deletions } = pending.get(unfinishedName)!;
    awaitedName ??= unfinishedName;
    if (awaitedName !== unfinishedName || (versions.length === 1 && deletions.length === 0)) break;
  }
  return histories.sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** Whether an object was deleted, but still has a version. */
export function isHidden({ versions }: ObjectHistory): boolean {
  return versions.length > 0 && !versions.some(({ isCurrent }) => isCurrent);
}

export function toNewestVersionInfo({ name, versions }: ObjectHistory): ObjectInfo {
  const { size, modified } = versions[0]!;
  return { name, size, modified };
}
