import { crc32c, findUserKey, KeyMap, readMainRevision, TOMBSTONE_KEY_SIZE } from '@etcd-kloset/mvcc';
import { isMetaBucket, SCHEDULED_COMPACTION_KEY } from '../bump-revision.ts';
import { isKeyBucket } from '../file-layout.ts';
import { copyRows, withDatabase } from './rewrite-database.ts';

/**
 * Computes from a member's database the HashKV that etcd had when it started at a bumped revision. etcd cannot report that
 * hash after the first write, but keeps its rows until the next compaction.
 *
 * @returns undefined if the last compaction is not that of the bump
 * @throws BoltError
 */
export function hashBumpedDatabase(file: string, revision: number): Promise<number | undefined> {
  return withDatabase(file, (database) => {
    const buckets = [...database.buckets()];
    const keyBucket = buckets.find(({ name }) => isKeyBucket(name));
    const compaction = copyRows(buckets.find(({ name }) => isMetaBucket(name))?.rows() ?? []).find(
      ({ key }) => SCHEDULED_COMPACTION_KEY.equals(key),
    );
    if (
      keyBucket === undefined ||
      compaction === undefined ||
      readMainRevision(compaction.value, 0) !== revision
    )
      return undefined;
    // The compaction may not have removed the superseded rows yet.
    const newestRowByKey = new KeyMap<number>();
    const bounds = { keyStart: 0, keyEnd: 0 };
    let position = 0;
    let hasBumpedRow = false;
    for (const { key, value } of keyBucket.rows()) {
      if (readMainRevision(key, 0) > revision) break;
      findUserKey(value, 0, value.length, bounds);
      const userKey = value.subarray(bounds.keyStart, bounds.keyEnd);
      if (key.length === TOMBSTONE_KEY_SIZE) newestRowByKey.delete(userKey);
      else newestRowByKey.set(userKey, position);
      hasBumpedRow = value.length === 0;
      position++;
    }
    if (!hasBumpedRow) return undefined;
    const liveRows = new Set(newestRowByKey.values());
    let hash = crc32c(keyBucket.name);
    position = 0;
    for (const { key, value } of keyBucket.rows())
      if (liveRows.has(position++)) hash = crc32c(value, crc32c(key, hash));
    return hash;
  });
}
