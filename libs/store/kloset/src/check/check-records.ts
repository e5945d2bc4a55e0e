import { mapConcurrentlyInOrder } from '@etcd-kloset/timing';
import { snapshotRecordName } from '../format/object-names.ts';
import { type PlainRecord, parseSnapshotRecord } from '../objects/snapshot-record.ts';
import { verifyAndStripChecksumTrailer } from '../crypto/digests.ts';
import {
  type Cluster,
  decryptRecordMap,
  MAX_RECORD_BYTES,
  decryptRecordSummary,
} from '../cluster/cluster-folder.ts';
import { SMALL_BYTES } from '../store/read-object.ts';
import {
  applyReplacementsToMap,
  applyReplacementsToNeededObjects,
} from '../damage/replaced-object-markers.ts';
import {
  type ClusterCheck,
  getEffectiveSnapshotMap,
  addFinding,
  decryptUnlessKeyTooOld,
} from './cluster-check-state.ts';
import { READ_CONCURRENCY, readSmallObject } from './check-objects.ts';
import { catchErrorAsFinding, type Finding, isFinding, tryRecoverFromOlderVersion } from './findings.ts';
import { countLiveRows, type SnapshotMap } from '../format/snapshot-map.ts';
import { type SnapshotSummary } from '../format/snapshot-summary.ts';
import { describeLoss, measureLoss } from '../damage/snapshot-losses.ts';
import { type MapClaims } from './check-records-against-tables.ts';

interface Found {
  readonly found: Finding;
}

/**
 * Reads every record, oldest first, and collects the objects that it needs.
 *
 * @param decryptRecord decrypts a record if the key allows it. An error that it throws becomes a finding for the
 * record
 * @param onRecord called for each record that `decryptRecord` accepted
 */
export async function checkRecords<Content>(
  check: ClusterCheck,
  decryptRecord: (snapshotId: string, record: PlainRecord) => Content,
  onRecord: (snapshotId: string, record: PlainRecord, content: Content) => void,
): Promise<void> {
  const { storage, id, listing, neededObjects, options, report } = check;
  const readRecordBytes = (snapshotId: string, maxBytes: number) =>
    catchErrorAsFinding(async () => {
      const bytes = await readSmallObject(
        storage,
        snapshotRecordName(id, snapshotId),
        maxBytes,
        options.signal,
      );
      report.countReadObject(bytes.length);
      return bytes;
    });
  /**
   * Reads small records concurrently. Returns undefined for a large one, which is then read alone to limit
   * memory.
   */
  const prefetchRecordIfSmall = async (snapshotId: string) => {
    const bytesOrFinding = await readRecordBytes(snapshotId, SMALL_BYTES);
    return isFinding(bytesOrFinding) && bytesOrFinding.found.problem === 'rotten'
      ? undefined
      : bytesOrFinding;
  };
  for await (const { item: snapshotId, result: prefetchedRecord } of mapConcurrentlyInOrder(
    listing.snapshots,
    READ_CONCURRENCY,
    prefetchRecordIfSmall,
  )) {
    const bytesOrFinding = prefetchedRecord ?? (await readRecordBytes(snapshotId, MAX_RECORD_BYTES));
    const name = snapshotRecordName(id, snapshotId);
    // A record that is missing now was pruned after the listing.
    if (isFinding(bytesOrFinding) && bytesOrFinding.found.problem === 'missing' && !check.removed.has(name))
      continue;
    report.snapshots.push(snapshotId);
    const parseAndDecryptRecord = async (each: Buffer) => {
      const parsedRecord = parseSnapshotRecord(each, name);
      return {
        plain: parsedRecord,
        content: (await catchErrorAsFinding(() => decryptRecord(snapshotId, parsedRecord))) as
          Content | Found,
      };
    };
    let decodedRecordOrFinding = isFinding(bytesOrFinding)
      ? bytesOrFinding
      : await catchErrorAsFinding(() => parseAndDecryptRecord(bytesOrFinding));
    const recordFinding = isFinding(bytesOrFinding)
      ? bytesOrFinding.found
      : isFinding(decodedRecordOrFinding)
        ? await preferChecksumFinding(decodedRecordOrFinding.found, bytesOrFinding, name)
        : isFinding(decodedRecordOrFinding.content)
          ? decodedRecordOrFinding.content.found
          : undefined;
    if (recordFinding !== undefined) {
      const recoveryOutcome = await tryRecoverFromOlderVersion(
        check,
        name,
        recordFinding,
        MAX_RECORD_BYTES,
        (each) => {
          const parsedRecord = parseSnapshotRecord(each, name);
          return { plain: parsedRecord, content: decryptRecord(snapshotId, parsedRecord) };
        },
      );
      addFinding(check, name, recoveryOutcome.found);
      decodedRecordOrFinding = recoveryOutcome.result ?? decodedRecordOrFinding;
    }
    if (isFinding(decodedRecordOrFinding)) continue;
    for (const { kind, digest, size } of neededObjects.addAndFindSizeConflicts(
      snapshotId,
      applyReplacementsToNeededObjects(decodedRecordOrFinding.plain.neededObjects, check.replacements)
        .neededObjects,
    )) {
      addFinding(check, name, {
        problem: 'inconsistent',
        message: `${name} says that the ${kind} ${digest} has ${size} bytes; an older record says otherwise.`,
      });
    }
    const { plain: undecryptedRecord, content: decryptedContent } = decodedRecordOrFinding;
    if (!isFinding(decryptedContent)) onRecord(snapshotId, undecryptedRecord, decryptedContent);
  }
}

/**
 * Prefers a checksum error to a header error, because a flipped header bit can look like another kind or a
 * newer format.
 */
async function preferChecksumFinding(finding: Finding, bytes: Buffer, name: string): Promise<Finding> {
  const checksumResult = await catchErrorAsFinding(() => verifyAndStripChecksumTrailer(bytes, name));
  if (finding.problem !== 'newer-format') return isFinding(checksumResult) ? checksumResult.found : finding;
  const possibleDamageHint = isFinding(checksumResult)
    ? ' (or it is damaged: its checksum is not valid in the current format)'
    : '';
  return {
    problem: 'newer-format',
    message: `${finding.message}${possibleDamageHint}; this version cannot check it or the objects that it needs.`,
  };
}

/** The decrypted content of a record. Undefined if the key is from an earlier epoch. */
type RecordContent = { readonly summary: SnapshotSummary; readonly map: SnapshotMap } | undefined;

/** Decrypts a record and applies replacements and known losses to its map. */
export function decryptSummaryAndEffectiveMap(
  check: ClusterCheck,
  cluster: Cluster,
  snapshotId: string,
  record: PlainRecord,
): RecordContent {
  return decryptUnlessKeyTooOld(check, () => {
    const summary = decryptRecordSummary(cluster, snapshotId, record);
    const originalMap = decryptRecordMap(cluster, snapshotId, record);
    const lostDigests = check.incomplete.get(snapshotId);
    const isCompleteAgain =
      lostDigests !== undefined &&
      measureLoss(summary, applyReplacementsToMap(originalMap, check.replacements), lostDigests) ===
        undefined;
    // The snapshot is complete again if the objects that its `incomplete` marker names have been restored.
    if (isCompleteAgain) check.incomplete.delete(snapshotId);
    return { summary, map: getEffectiveSnapshotMap(check, snapshotId, originalMap) };
  });
}

/** Checks that a record is self-consistent, and adds its statements about chunks to `claims`. */
export function checkSnapshotMap(
  check: ClusterCheck,
  snapshotId: string,
  record: PlainRecord,
  content: RecordContent,
  claims: MapClaims,
): void {
  if (content === undefined) return;
  claims.addClaimsOfSnapshot(snapshotId, content.summary, content.map);
  // The counts of an incomplete snapshot are known not to match.
  if (check.incomplete.has(snapshotId)) return;
  const name = snapshotRecordName(check.id, snapshotId);
  const unrecordedLoss =
    check.replacements.size === 0 ? undefined : measureLoss(content.summary, content.map, new Set());
  if (unrecordedLoss !== undefined) {
    addFinding(check, name, {
      problem: 'inconsistent',
      message: `${name} has lost ${describeLoss(unrecordedLoss)}. \`etcd-kloset repair\` recovers the data or records the loss.`,
    });
    return;
  }
  const contradiction = findContradictionInRecord(content.summary, content.map, record);
  if (contradiction === undefined) return;
  addFinding(check, name, {
    problem: 'inconsistent',
    message: `${name} contradicts itself: ${contradiction}.`,
  });
}

function findContradictionInRecord(
  { rows: rowCounts, attachments }: SnapshotSummary,
  map: SnapshotMap,
  { neededObjects }: PlainRecord,
): string | undefined {
  const liveRowCount = map.rowChunks.reduce((sum, chunk) => sum + countLiveRows(chunk), 0);
  if (liveRowCount !== rowCounts.total)
    return `its map has ${liveRowCount} live rows, but its summary counts ${rowCounts.total}`;
  const neededChunkDigests = new Set(
    neededObjects.filter(({ kind }) => kind === 'chunk').map(({ digest }) => digest),
  );
  const undeclaredAttachmentChunk = attachments
    .flatMap(({ chunks }) => chunks)
    .find((digest) => !neededChunkDigests.has(digest));
  if (undeclaredAttachmentChunk === undefined) return undefined;
  return `an attachment uses the chunk ${undeclaredAttachmentChunk}, which is not in its list of needed objects`;
}
