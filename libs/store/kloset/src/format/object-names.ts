import { randomBytes, randomInt } from 'node:crypto';

/** This module builds and parses the object names of a store. docs/reference/store-format.md lists them all. */
export const STORE_FILE = 'kloset.json';

export const KEYS_PREFIX = 'keys/';

export const EPOCHS_PREFIX = 'epochs/';

export const CLUSTERS_PREFIX = 'clusters/';

/**
 * The object with which a prune tests whether the store is full. It stays in the store only if an object lock prevents
 * its deletion.
 */
export const SPACE_PROBE = `${CLUSTERS_PREFIX}space-probe`;

/**
 * The change log gains an object every minute, so it is kept outside the cluster folders, which every backup
 * lists.
 */
export const CHANGE_LOG_PREFIX = 'followed/';

/**
 * The prefixes of the root files other than `kloset.json`. Each cluster's folder holds copies of these files.
 */
export const ROOT_PREFIXES: readonly string[] = [KEYS_PREFIX, EPOCHS_PREFIX];

/**
 * A marker is a small object signed with the maintenance key. It states one of the following:
 * - `forgotten`, `pinned`: a snapshot is to be removed, or must be kept.
 * - `accepted`: release 0.4 or earlier has confirmed the incidents up to this snapshot.
 * - `incomplete`: a snapshot has permanently lost data.
 * - `replaced`: a lost object has a replacement object.
 * - `report`: the result of a check or a drill.
 * - `epoch`: a new key epoch has begun, which ends the earlier ones.
 */
export type MarkerKind = 'forgotten' | 'pinned' | 'accepted' | 'incomplete' | 'replaced' | 'report' | 'epoch';

export type ObjectKind =
  | 'store'
  | 'key'
  | 'roots'
  | 'config'
  | 'chunk'
  | 'table'
  | 'snapshot'
  | 'note'
  | 'lost'
  | 'doomed'
  | 'followed'
  | 'monitoring'
  | 'journal'
  | 'probe'
  | 'fence'
  | MarkerKind
  | 'unknown';

export function clusterPrefix(cluster: string): string {
  return `${CLUSTERS_PREFIX}${cluster}/`;
}

export function chunkName(cluster: string, digest: string): string {
  return `${clusterPrefix(cluster)}chunks/${digest}`;
}

export function tableName(cluster: string, digest: string): string {
  return `${clusterPrefix(cluster)}tables/${digest}`;
}

export function snapshotRecordName(cluster: string, id: string): string {
  return `${clusterPrefix(cluster)}snapshots/${id}`;
}

export function damageNoteName(cluster: string, id: string): string {
  return `${clusterPrefix(cluster)}notes/${id}`;
}

/** See check/lost-objects.ts. */
export function lossWitnessName(cluster: string, id: string): string {
  return `${clusterPrefix(cluster)}lost/${id}`;
}

/** @param id the id of the snapshot, object, report or epoch that the marker refers to */
export function markerName(cluster: string, kind: MarkerKind, id: string): string {
  return `${clusterPrefix(cluster)}${kind === 'report' || kind === 'epoch' ? `${kind}s` : kind}/${id}`;
}

/** The name of the store-wide announcement of a key epoch. */
export function epochAnnouncementName(epoch: number): string {
  return `${EPOCHS_PREFIX}${formatEpochId(epoch)}`;
}

export function formatEpochId(epoch: number): string {
  return String(epoch).padStart(8, '0');
}

export function deletionListName(cluster: string, id: string): string {
  return `${clusterPrefix(cluster)}doomed/${id}`;
}

/** Monitoring records are outside the cluster folders, because an older prune stops at a name that it does not know. */
export function monitoringPrefix(cluster: string): string {
  return `monitoring/${cluster}/`;
}

export function journalPrefix(cluster: string): string {
  return `${JOURNALS_PREFIX}${cluster}/`;
}

export const JOURNALS_PREFIX = 'journal/';

/**
 * See journal/prune-fence.ts.
 *
 * @param id `retention-2`, `uses-journal` as release 0.4 wrote it, or `policies/` and the id of a policy entry
 */
export function pruneFenceName(cluster: string, id: string): string {
  return clusterPrefix(cluster) + id;
}

/** The id of the fence that stops the prune of release 0.4. */
export const RETENTION_FENCE = 'retention-2';

export function changeLogPrefix(cluster: string): string {
  return `${CHANGE_LOG_PREFIX}${cluster}/`;
}

/** The prefixes that only one cluster writes to, and those of the root files, which all clusters need. */
export function listClusterPrefixes(cluster: string): { own: string[]; shared: string[]; forgotten: string } {
  return {
    own: [clusterPrefix, changeLogPrefix, journalPrefix, monitoringPrefix].map((toPrefix) =>
      toPrefix(cluster),
    ),
    shared: [STORE_FILE, ...ROOT_PREFIXES],
    forgotten: markerName(cluster, 'forgotten', ''),
  };
}

/**
 * The name of a change-log object.
 *
 * @param id the id of a segment, of an object that joins several segments, or one from change-log-names.ts
 */
export function changeLogObjectName(cluster: string, id: string): string {
  return `${changeLogPrefix(cluster)}${id}`;
}

const JOINED_SUFFIX = '-joined';

/** Whether a change-log id belongs to an object that joins several segments. */
export function isMergedObjectId(id: string): boolean {
  return id.endsWith(JOINED_SUFFIX);
}

/**
 * @param lastSegmentId the id of the last segment in the joined object
 * @param digits distinguish joined objects that end with the same segment
 */
export function buildMergedObjectId(lastSegmentId: string, digits: string): string {
  return `${getIdMillisecondPrefix(lastSegmentId)}${digits}${JOINED_SUFFIX}`;
}

/** Returns the random suffix of a change-log id. */
export function getIdSuffix(id: string): string {
  return id.replace(JOINED_SUFFIX, '').slice(-DIGITS);
}

/** Returns the id of the segment in a change-log object. It differs from the object's id only for a recent segment. */
export function getSegmentId(id: string): string {
  return id.startsWith('0-recent/') ? id.slice(id.lastIndexOf('/') + '/0000-'.length) : id;
}

/** Returns a segment id with the time of the last segment in a change-log object. */
export function getLastSegmentId(id: string): string {
  return getSegmentId(id).replace(JOINED_SUFFIX, '');
}

/** Returns the prefix shared by all ids of the same hour. */
export function getIdHourPrefix(id: string): string {
  return getSegmentId(id).slice(0, 'YYYYMMDDtHH'.length);
}

/** The cache entry for the summaries of a cluster's snapshots. It exists only in the local cache. */
export function summariesCacheName(cluster: string): string {
  return `${clusterPrefix(cluster)}summaries`;
}

/**
 * The cache entry for a chunk's bytes up to the end of its index section. It exists only in the local cache.
 */
export function keySectionCacheName(cluster: string, digest: string): string {
  return `${clusterPrefix(cluster)}key-sections/${digest}`;
}

/** The cache entry for the segment headers of a joined object. It exists only in the local cache. */
export function segmentHeadersCacheName(cluster: string, id: string): string {
  return `${clusterPrefix(cluster)}followed-heads/${id}`;
}

/** The cache entry for the etcd keys of a snapshot. It exists only in the local cache. */
export function keyListCacheName(cluster: string, snapshot: string): string {
  return `${clusterPrefix(cluster)}key-lists/${snapshot}`;
}

/** The name of a copy of the root files. */
export function rootCopyName(cluster: string, id: string): string {
  return `${clusterPrefix(cluster)}roots/${id}`;
}

export function clusterConfigObjectName(cluster: string, number: number): string {
  return `${clusterPrefix(cluster)}config/${String(number).padStart(8, '0')}`;
}

/** Matches an object in a cluster's subfolder whose name is a timestamped id. */
const buildIdNamePattern = (folder: string): RegExp =>
  new RegExp(`^clusters/([0-9a-f]{32})/${folder}/([0-9]{8}t[0-9]{9}z-[0-9a-f]{8})$`);

const PATTERNS: readonly (readonly [ObjectKind, RegExp])[] = [
  ['chunk', /^clusters\/([0-9a-f]{32})\/chunks\/([0-9a-f]{64})$/],
  ['table', /^clusters\/([0-9a-f]{32})\/tables\/([0-9a-f]{64})$/],
  ['snapshot', buildIdNamePattern('snapshots')],
  ['note', buildIdNamePattern('notes')],
  ['lost', buildIdNamePattern('lost')],
  ['forgotten', buildIdNamePattern('forgotten')],
  ['pinned', buildIdNamePattern('pinned')],
  ['accepted', buildIdNamePattern('accepted')],
  ['incomplete', buildIdNamePattern('incomplete')],
  ['report', buildIdNamePattern('reports')],
  ['doomed', buildIdNamePattern('doomed')],
  ['roots', buildIdNamePattern('roots')],
  ['followed', /^followed\/([0-9a-f]{32})\/([0-9]{8}t[0-9]{9}z-[0-9a-f]{8}(?:-joined)?)$/],
  [
    'followed',
    /^followed\/([0-9a-f]{32})\/(0-recent\/\d{8}t\d{9}z-[0-9a-f]{8}\/\d{4}-\d{8}t\d{9}z-[0-9a-f]{8})$/,
  ],
  ['followed', /^followed\/([0-9a-f]{32})\/(0-index\/\d{8}t\d{9}z-(?:15|60|360|1440)-[0-9a-f]{8})$/],
  [
    'fence',
    /^clusters\/([0-9a-f]{32})\/(uses-journal|retention-2|policies\/\d{8}t\d{9}z-[a-z]+-[0-9a-f]{32})$/,
  ],
  ['replaced', /^clusters\/([0-9a-f]{32})\/replaced\/([0-9a-f]{64})$/],
  ['config', /^clusters\/([0-9a-f]{32})\/config\/([0-9]{8})$/],
  ['epoch', /^clusters\/([0-9a-f]{32})\/epochs\/([0-9]{8})$/],
  ['epoch', /^(epochs)\/([0-9]{8})$/],
  ['monitoring', /^(monitoring)\/[0-9a-f]{32}\/([a-z]+-[0-9]{8})$/],
  ['journal', /^journal\/([0-9a-f]{32})\/(\d{8}t\d{9}z-[a-z]+-[0-9a-f]{32})$/],
  ['probe', /^clusters\/([0-9a-f]{32})\/(write-probe-[0-9a-f]{16})$/],
  ['probe', /^(clusters\/write-probe|same-place)-([0-9a-f]{16})$/],
  ['key', /^(keys)\/([a-z0-9._-]+-[0-9a-f]{16})\.age$/],
];

export interface ParsedName {
  readonly kind: ObjectKind;
  /** The cluster's folder id, or '' for a store-wide object. */
  readonly cluster: string;
  /** The last part of the name: a digest, an id or a number. */
  readonly id: string;
}

export function parseObjectName(name: string): ParsedName {
  if (name === STORE_FILE) return { kind: 'store', cluster: '', id: name };
  if (name === SPACE_PROBE) return { kind: 'probe', cluster: '', id: name };
  for (const [kind, pattern] of PATTERNS) {
    const match = pattern.exec(name);
    if (match) return { kind, cluster: /^[0-9a-f]{32}$/.test(match[1]!) ? match[1]! : '', id: match[2]! };
  }
  return { kind: 'unknown', cluster: /^clusters\/([0-9a-f]{32})\//.exec(name)?.[1] ?? '', id: name };
}

/**
 * A new id for a snapshot or a note: its time in UTC to the millisecond and 32 random bits, such as
 * `20261124t193145123z-9f86d081`. Ids sort by time.
 */
export function newTimestampedId(time: Date): string {
  return `${formatIdTime(time)}-${randomBytes(4).toString('hex')}`;
}

export function formatIdTime(time: Date): string {
  return time.toISOString().replace(/[-:.]/g, '').toLowerCase();
}

/** Returns the timestamp in an id. */
export function parseIdTime(id: string): Date {
  const segmentId = getSegmentId(id);
  // A week of change log has 10,000 ids, and a replacement pattern is slower.
  const parts = /^(....)(..)(..)t(..)(..)(..)(...)z-/.exec(segmentId);
  return new Date(
    parts
      ? `${parts[1]}-${parts[2]}-${parts[3]}T${parts[4]}:${parts[5]}:${parts[6]}.${parts[7]}Z`
      : segmentId,
  );
}

const DIGITS = 8;

/** The largest gap between neighboring ids. It leaves space for later ids and makes collisions unlikely. */
const STEP = 2 ** 24;

/**
 * Returns an id dated 2,000 years earlier, for a snapshot that must never count as the latest, such as an
 * imported damaged file. The id sorts before all normal ids, so this works without a key.
 */
export function newBackdatedId(time: Date): string {
  return newTimestampedId(time).replace(/^2/, '0');
}

export function isBackdatedId(id: string): boolean {
  return id.startsWith('0');
}

/** Returns the prefix shared by all ids of the same millisecond. */
export function getIdMillisecondPrefix(id: string): string {
  return id.slice(0, -DIGITS);
}

/**
 * Returns a new id that sorts between `after` and `before` and has the same millisecond. One of the two may
 * be undefined.
 *
 * @returns undefined if no id is free between them
 */
export function generateIdBetween(after: string | undefined, before: string | undefined): string | undefined {
  const lowerBound = after === undefined ? -1 : parseSuffix(after);
  const upperBound = before === undefined ? 16 ** DIGITS : parseSuffix(before);
  const availableCount = Math.min(upperBound - lowerBound - 1, STEP);
  if (availableCount < 1) return undefined;
  // Stay close to the given id, to leave the rest of the range for later ids.
  const suffixValue =
    after === undefined
      ? upperBound - 1 - randomInt(availableCount)
      : lowerBound + 1 + randomInt(availableCount);
  return getIdMillisecondPrefix((after ?? before)!) + suffixValue.toString(16).padStart(DIGITS, '0');
}

function parseSuffix(id: string): number {
  return Number.parseInt(id.slice(-DIGITS), 16);
}
