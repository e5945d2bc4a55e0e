import { type KeyVersion, type KeyView } from '@etcd-kloset/inspect';
import { createDecryptor, type JsonObject, toJson } from '@etcd-kloset/kubernetes';
import { type History } from '../incident/history.ts';

/** A write of an object, of other text, or a deletion. The key has no prefix unless it begins with a slash. */
export type StoredWrite = readonly [revision: number, key: string, value?: JsonObject | string];

/** Returns the state of an etcd after the writes up to a revision. */
export function viewWrites(
  writes: readonly StoredWrite[],
  revision: number,
  kubernetesPrefixes = ['/registry/'],
): History['last'] {
  const values = new Map<unknown, JsonObject | string | undefined>();
  const versionsByKey = new Map<string, KeyVersion[]>();
  for (const [modRevision, name, value] of writes.filter(([each]) => each <= revision)) {
    const latin1Key = name.startsWith('/') ? name : `/registry/${name}`;
    const earlier = versionsByKey.get(latin1Key) ?? [];
    const createRevision = earlier.at(-1)?.isDeleted === false ? earlier.at(-1)!.createRevision : modRevision;
    const version = {
      latin1Key,
      key: Buffer.from(latin1Key),
      modRevision,
      createRevision,
      isDeleted: value === undefined,
      valueSize: 1,
      version: earlier.filter((each) => each.modRevision >= createRevision).length + 1,
      lease: 0n,
    };
    values.set(version, value);
    versionsByKey.set(latin1Key, [...earlier, version]);
  }
  const live = [...versionsByKey.keys()]
    .sort()
    .map((key) => versionsByKey.get(key)!.at(-1)!)
    .filter(({ isDeleted }) => !isDeleted);
  const view: Partial<KeyView> = {
    revision,
    kubernetesPrefixes,
    async *entries({ prefix = Buffer.of() } = {}) {
      yield await Promise.resolve(
        live.filter(({ latin1Key }) => latin1Key.startsWith(Buffer.from(prefix).toString())),
      );
    },
    async readValues(entries, take) {
      for (const [index, entry] of entries.entries()) {
        const value = values.get(entry)!;
        await take(index, Buffer.from(typeof value === 'string' ? value : toJson(value)));
      }
    },
    listVersionsOfChangedKeys: (after, isWanted) =>
      Promise.resolve(
        [...versionsByKey].flatMap(([key, versions]) =>
          isWanted(key) && versions.at(-1)!.modRevision > after ? [versions] : [],
        ),
      ),
  };
  return { view: view as KeyView, decryptor: createDecryptor([]) };
}
