/*
 * Writes the objects of an old day without running the units, in the same numbers and under the same kinds of name.
 *
 * Only the first segment of each hour has a write, and only the day's last snapshot is a real backup. The other
 * snapshots copy the record before them, and are forgotten two days later. Every point of the day can then be restored.
 */
/* eslint-disable @nx/enforce-module-boundaries -- The generator writes the store's format directly. */
import { hash, randomBytes } from 'node:crypto';
import { DEFAULT_SETUP_POLICY, type SegmentDescription } from '@etcd-kloset/kloset';
import { EVIDENCE_ENTRY } from '../../../libs/store/kloset/src/audit/backup-evidence.ts';
import { computeLockSchedule } from '../../../libs/store/kloset/src/locks/lock-schedule.ts';
import {
  putHeaderIndexIfItFits,
  toIndexEntry,
} from '../../../libs/store/kloset/src/change-log/header-index.ts';
import { listOrdinaryObjects } from '../../../libs/store/kloset/src/change-log/list-change-log.ts';
import { readHeadersByObject } from '../../../libs/store/kloset/src/change-log/segment-headers.ts';
import {
  encodeSegmentObject,
  encryptSegmentRows,
  NO_ROWS,
  splitSegmentObject,
  putSegment,
} from '../../../libs/store/kloset/src/change-log/segment.ts';
import {
  type Cluster,
  encryptTable,
  readSnapshot,
} from '../../../libs/store/kloset/src/cluster/cluster-folder.ts';
import {
  changeLogObjectName,
  chunkName,
  getIdHourPrefix,
  newTimestampedId,
  parseIdTime,
  snapshotRecordName,
  tableName,
} from '../../../libs/store/kloset/src/format/object-names.ts';
import { announceChange } from '../../../libs/store/kloset/src/journal/change-notices.ts';
import { appendJournalEntry } from '../../../libs/store/kloset/src/journal/journal.ts';
import { getTaskResultType } from '../../../libs/store/kloset/src/journal/task-results.ts';
import { recordForgetting } from '../../../libs/store/kloset/src/markers/record-decisions.ts';
import { encryptRecord } from '../../../libs/store/kloset/src/objects/snapshot-record.ts';
import { buildMergedObject } from '../../../libs/store/kloset/src/change-log/joined-segments.ts';
import { TRAILER_BYTES } from '../../../libs/store/kloset/src/crypto/digests.ts';
import { findNewestSnapshot } from '../../../libs/store/kloset/src/snapshots/find-newest-snapshot.ts';
import { listIds } from '../../../libs/store/kloset/src/store/list-ids.ts';
import { type Followers } from './followers.ts';
import { DAY_MS, HOSTS, HOUR_MS, type Installation, LOCK_DAYS, MINUTE_MS } from './installation.ts';

export class DayGenerator {
  readonly #installation: Installation;
  readonly #followers: Followers;
  /** The ids of the copied snapshots that are not forgotten yet, for each day. */
  readonly #copiedIds: string[][] = [];
  /** A copy lacks the rows of its revision. The real backup must not see it, or it would report a rollback. */
  readonly #withheldRecords = new Map<string, readonly Uint8Array[]>();
  /** Encrypting a chunk takes most of a segment's time, so the segments without rows share one. */
  #emptyChunk: Uint8Array | undefined;

  constructor(installation: Installation, followers: Followers) {
    this.#installation = installation;
    this.#followers = followers;
  }

  /** Writes what retention leaves of a day whose locks have expired: its results, and the last snapshot of a week or month. */
  async generateExpiredDay(dayMs: number, daysLeft: number): Promise<void> {
    const installation = this.#installation;
    installation.advanceTo(dayMs + 2 * HOUR_MS);
    await writeLastingEntries(installation.owner);
    const tomorrow = new Date(dayMs + DAY_MS);
    const isWeekly = tomorrow.getUTCDay() === 1 && daysLeft <= 7 * DEFAULT_SETUP_POLICY.retention.weekly;
    if (!isWeekly && tomorrow.getUTCDate() !== 1) return;
    installation.advanceTo(dayMs + 23 * HOUR_MS);
    await this.#writeUnloggedKey();
    await installation.runUnit(HOSTS[0], 'backup');
  }

  /** Writes to etcd at a time whose change log has expired. */
  async #writeUnloggedKey(): Promise<void> {
    await this.#followers.write();
    await this.#followers.closeSegment(() => Promise.resolve(newTimestampedId(new Date())));
  }

  /** @param segmentsPerHour 0 for a day whose change log has expired */
  async generate(dayMs: number, segmentsPerHour: number): Promise<void> {
    const installation = this.#installation;
    const { owner } = installation;
    const template = await readSnapshot(owner, (await findNewestSnapshot(owner, () => true))!.id);
    const copiedIds: string[] = [];
    for (let hour = 0; hour < 24; hour++) {
      const hourMs = dayMs + hour * HOUR_MS;
      installation.advanceTo(hourMs + 10_000);
      if (hour === 23) {
        await (segmentsPerHour === 0 ? this.#writeUnloggedKey() : this.#followers.compact());
        await installation.runUnit(HOSTS[0], 'backup');
        for (const [id, parts] of this.#withheldRecords)
          await installation.putBackdated(snapshotRecordName(owner.id, id), parts, +parseIdTime(id));
        this.#withheldRecords.clear();
      } else if (hourMs > installation.startMs)
        copiedIds.push(await this.#copySnapshot(template, copiedIds.at(-1)));
      if (hour === 2) {
        const expiredIds = this.#copiedIds.length > 2 ? this.#copiedIds.shift()! : [];
        await recordForgetting(owner, expiredIds, 'retention', new Date());
        await writeLastingEntries(owner);
        for (const type of ['changed', 'changed', 'stored'] as const) await announceChange(owner, type);
      }
      await this.#writeChangeLog(hourMs, segmentsPerHour);
    }
    this.#copiedIds.push(copiedIds);
    // The locks of an hourly snapshot are extended once before it is forgotten.
    for (const version of installation.bucket.objects.values())
      if (+version.modified >= dayMs && /\/(chunks|tables|snapshots)\//.test(version.name))
        version.lockedUntil = computeLockSchedule(LOCK_DAYS, 'whole', new Date(dayMs + DAY_MS)).renewUntil;
    if (segmentsPerHour > 0) await this.#mergeAndIndex(dayMs);
  }

  async #mergeAndIndex(dayMs: number): Promise<void> {
    const installation = this.#installation;
    const { owner } = installation;
    for (const ofOneHour of Map.groupBy(await listOrdinaryObjects(owner, dayMs), ({ id }) =>
      getIdHourPrefix(id),
    ).values()) {
      const segments = ofOneHour.map(({ id, modified }) => {
        const { name, bytes } = installation.bucket.objects.get(changeLogObjectName(owner.id, id))!;
        const { epoch, head, chunkAt } = splitSegmentObject(bytes, name);
        return { id, arrived: modified, epoch, head, chunk: bytes.subarray(chunkAt, -TRAILER_BYTES) };
      });
      const { id, parts } = buildMergedObject(owner, segments);
      await installation.bucket.put(changeLogObjectName(owner.id, id), parts);
    }
    const objects = await readHeadersByObject(owner, await listOrdinaryObjects(owner, dayMs), [], undefined);
    const entries = objects.map(({ object, epoch, headers }) => toIndexEntry(object, epoch, headers));
    const summaries = [];
    for (const id of await listIds(
      owner.store,
      snapshotRecordName(owner.id, ''),
      undefined,
      newTimestampedId(new Date(dayMs)),
    )) {
      const { epoch, encryptedSummary } = (await readSnapshot(owner, id)).record;
      summaries.push({ id, epoch, summary: Buffer.from(encryptedSummary).toString('base64') });
    }
    await putHeaderIndexIfItFits(
      owner,
      { fromMs: dayMs, untilMs: dayMs + DAY_MS },
      entries,
      summaries,
      undefined,
    );
  }

  async #writeChangeLog(hourMs: number, segmentCount: number): Promise<void> {
    const { writer } = this.#installation;
    for (let index = 0; index < segmentCount; index++) {
      this.#installation.advanceTo(hourMs + (index * HOUR_MS) / segmentCount + 50_000);
      if (index === 0) await this.#followers.write();
      await this.#followers.closeSegment(({ description, rows }) =>
        index === 0 ? putSegment(writer, description, rows, new Date()) : this.#putHeartbeat(description),
      );
      // The index of the whole day supersedes these, so nothing reads their content.
      const minutes = index === 59 ? [59, 60] : index % 5 === 4 ? [index + 1] : [];
      for (const minute of minutes)
        await putHeaderIndexIfItFits(
          writer,
          { fromMs: hourMs, untilMs: hourMs + minute * MINUTE_MS },
          [],
          [],
          undefined,
        );
    }
  }

  async #putHeartbeat(description: SegmentDescription): Promise<string> {
    const { writer, bucket } = this.#installation;
    const id = newTimestampedId(new Date());
    this.#emptyChunk ??= encryptSegmentRows(writer, NO_ROWS);
    await bucket.put(
      changeLogObjectName(writer.id, id),
      encodeSegmentObject(writer, id, description, NO_ROWS, this.#emptyChunk),
    );
    return id;
  }

  /** Like a backup, a copy adds three chunks and a table. */
  async #copySnapshot(
    { record, summary, snapshotMap }: Awaited<ReturnType<typeof readSnapshot>>,
    parent = summary.id,
  ): Promise<string> {
    const { owner, bucket } = this.#installation;
    const {
      before,
      from: { revision },
    } = this.#followers.open;
    const table = encryptTable(owner, []);
    await bucket.put(tableName(owner.id, table.digest), table.parts);
    const neededObjects = [
      ...record.neededObjects,
      { kind: 'table' as const, digest: table.digest, size: table.size },
    ];
    const original = await bucket.get(chunkName(owner.id, snapshotMap.bucketChunks[0]!.digest));
    for (let count = 0; count < 3; count++) {
      const bytes = Buffer.concat([original.subarray(0, -16), randomBytes(16)]);
      const digest = hash('sha256', bytes, 'hex');
      await bucket.put(chunkName(owner.id, digest), bytes);
      neededObjects.push({ kind: 'chunk', digest, size: bytes.length });
    }
    const copy = {
      ...summary,
      id: newTimestampedId(new Date()),
      time: new Date().toISOString(),
      parent,
      revision,
      compactRevision: revision - 1,
      hashKV: [],
      lastRowCrc: before?.firstRow,
      laterRowsCrc: before?.laterRows,
      etcd: { ...summary.etcd, linkedRevision: revision, raftIndex: undefined },
    };
    this.#withheldRecords.set(copy.id, encryptRecord(owner.ring, owner.id, copy, snapshotMap, neededObjects));
    return copy.id;
  }
}

/** Appends the entries of one run of the maintenance unit that the journal keeps for 400 days. */
async function writeLastingEntries(cluster: Cluster): Promise<void> {
  for (const task of ['locks', 'retention', 'prune'] as const)
    await appendJournalEntry(cluster, getTaskResultType(task), {});
  if (Math.floor(Date.now() / DAY_MS) % 2 === 0)
    await appendJournalEntry(cluster, EVIDENCE_ENTRY, {
      listedAt: new Date().toISOString(),
      snapshots: [],
      testRestores: [],
    });
}
