import { buildStoreAndKeyArguments, type StoreDescription } from '@etcd-kloset/restore';
import { formatShellCommand } from '@etcd-kloset/snapshot-io';
import { formatKeyArgument } from './inspect-commands.ts';
import { type DeletedKey, type KeyEntry, type KeyView } from './keys/key-view.ts';

interface WriteBackSource {
  readonly snapshot: string;
  readonly cluster: string;
  readonly store: StoreDescription;
  /** The client URLs of the live cluster. Without any, the commands have a placeholder. */
  readonly endpoints: readonly string[];
  /** Whether the entries are the last versions of deleted keys. */
  readonly areDeleted: boolean;
}

/** Builds the fewest `write-back` commands that restore the given entries of a view, each in its own version. */
export async function buildWriteBackCommands(
  view: KeyView,
  entries: readonly KeyEntry[],
  { snapshot, cluster, store, endpoints, areDeleted }: WriteBackSource,
): Promise<string[]> {
  const selectedKeys = new Set(entries.map(({ latin1Key }) => latin1Key));
  const folders = new Set([...selectedKeys].map(getFolder));
  const existingKeys = await listExistingKeys(view);
  const deletedKeys = areDeleted ? ((await view.listDeletedKeys?.(() => true, true)) ?? []) : [];
  // A folder keeps the command short, but it must not restore a key that was not selected, and an
  // existing key may have been deleted since.
  for (const {
    entry: { latin1Key },
  } of [...existingKeys, ...deletedKeys])
    if (!selectedKeys.has(latin1Key))
      for (let end = latin1Key.indexOf('/'); end >= 0; end = latin1Key.indexOf('/', end + 1))
        folders.delete(latin1Key.slice(0, end + 1));
  for (const folder of folders)
    if (folder.length <= 1 || view.kubernetesPrefixes.some((prefix) => prefix.startsWith(folder)))
      folders.delete(folder);
  const groups = groupByRevision(
    (areDeleted ? deletedKeys : existingKeys).filter(({ entry }) => selectedKeys.has(entry.latin1Key)),
  );
  return groups.map(({ revision, keys }) => {
    // With several revisions, a folder would restore older versions of the other groups' keys.
    const names = keys.map((key) =>
      groups.length === 1 && keys.length > 1 && folders.has(getFolder(key)) ? getFolder(key) : key,
    );
    return formatShellCommand([
      ...['etcd-kloset', 'write-back', snapshot],
      ...Array.from(new Set(names), (name) => formatKeyArgument(Buffer.from(name, 'latin1'))),
      ...['--revision', String(revision), ...buildStoreAndKeyArguments(store), '--cluster', cluster],
      ...['--endpoints', endpoints.join(',') || 'ENDPOINTS'],
    ]);
  });
}

function getFolder(key: string): string {
  return key.slice(0, key.lastIndexOf('/') + 1);
}

/** An existing key is treated like one that is deleted just after the view's revision. */
async function listExistingKeys(view: KeyView): Promise<DeletedKey[]> {
  const keys: DeletedKey[] = [];
  for await (const entries of view.entries())
    for (const entry of entries) keys.push({ entry, deletionRevision: view.revision + 1 });
  return keys;
}

/** Keys share a group if their last versions all existed at one revision. */
function groupByRevision(keys: readonly DeletedKey[]): { revision: number; keys: string[] }[] {
  const groups: { revision: number; keys: string[] }[] = [];
  for (const { entry, deletionRevision } of keys.toSorted(
    (a, b) => a.deletionRevision - b.deletionRevision,
  )) {
    const last = groups.at(-1);
    if (last !== undefined && entry.modRevision <= last.revision) last.keys.push(entry.latin1Key);
    else groups.push({ revision: deletionRevision - 1, keys: [entry.latin1Key] });
  }
  return groups;
}
