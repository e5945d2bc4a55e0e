import { hash } from 'node:crypto';
import { KlosetStoreError } from '../errors.ts';
import { snapshotRecordName, tableName } from '../format/object-names.ts';
import { decodeColumns, type TableSection } from '../format/row-index-table.ts';
import {
  type Cluster,
  decryptRecordMap,
  MAX_TABLE_BYTES,
  decryptTable,
  readRecordWithoutDecrypting,
} from '../cluster/cluster-folder.ts';
import {
  type ClusterCheck,
  getEffectiveSnapshotMap,
  addFinding,
  decryptUnlessKeyTooOld,
} from './cluster-check-state.ts';
import { type DigestedObject } from './check-objects.ts';
import { type RowChunk, type SnapshotMap } from '../format/snapshot-map.ts';
import { type SnapshotSummary } from '../format/snapshot-summary.ts';
import { type ChunkKind } from '../objects/chunk-object.ts';
import { catchErrorAsFinding, isFinding } from './findings.ts';
import { readUnverifiedObject } from '../store/read-object.ts';

/** What a snapshot map states about a chunk of rows. The check compares it with the chunk's table section. */
export type Claim = Omit<RowChunk, 'live' | 'table'>;

/** The distinct claims in the maps of all snapshots of a cluster. */
export interface MapClaims {
  addClaimsOfSnapshot(snapshotId: string, summary: SnapshotSummary, map: SnapshotMap): void;
  listClaimsForTable(digest: string): readonly Claim[];
  /** Records that a table contradicts a claim. */
  markRefuted(table: string, claim: Claim): void;
  readonly isAnyRefuted: boolean;
  /** Returns the first chunk in a map whose claim was refuted. */
  findRefutedChunk(map: SnapshotMap): RowChunk | undefined;
  /** Returns the kind that the maps expect a chunk to have, or undefined if no map names it. */
  getExpectedChunkKind(chunk: string): ChunkKind | undefined;
  /** Chunks for which a snapshot expects another kind than an older snapshot does. */
  readonly contradictions: readonly { readonly chunk: string; readonly snapshot: string }[];
}

export function createChunkClaimIndex(): MapClaims {
  const claimsByTable = new Map<string, Map<string, Claim>>();
  const refutedClaimKeys = new Set<string>();
  const kindsByChunk = new Map<string, ChunkKind>();
  const chunkKindConflicts: { chunk: string; snapshot: string }[] = [];

  const recordChunkKind = (chunk: string, kind: ChunkKind, snapshotId: string): void => {
    const knownKind = kindsByChunk.get(chunk) ?? kind;
    kindsByChunk.set(chunk, knownKind);
    if (knownKind !== kind) chunkKindConflicts.push({ chunk, snapshot: snapshotId });
  };
  return {
    contradictions: chunkKindConflicts,
    addClaimsOfSnapshot(snapshotId, { encoding, attachments }, map) {
      for (const { table: tableDigest, live: _, ...claim } of map.rowChunks) {
        recordChunkKind(claim.digest, encoding === 'rows' ? 'rows' : 'blocks', snapshotId);
        const tableClaims = claimsByTable.get(tableDigest) ?? new Map<string, Claim>();
        claimsByTable.set(tableDigest, tableClaims);
        const serializedClaim = serializeClaim(claim);
        if (!tableClaims.has(serializedClaim)) tableClaims.set(serializedClaim, claim);
      }
      for (const { digest } of map.bucketChunks) recordChunkKind(digest, 'buckets', snapshotId);
      for (const digest of attachments.flatMap(({ chunks }) => chunks))
        recordChunkKind(digest, 'blocks', snapshotId);
    },
    listClaimsForTable: (digest) => [...(claimsByTable.get(digest)?.values() ?? [])],
    markRefuted: (table, claim) => refutedClaimKeys.add(`${table} ${serializeClaim(claim)}`),
    get isAnyRefuted() {
      return refutedClaimKeys.size > 0;
    },
    findRefutedChunk: ({ rowChunks }) =>
      rowChunks.find((chunk) => refutedClaimKeys.has(`${chunk.table} ${serializeClaim(chunk)}`)),
    getExpectedChunkKind: (chunk) => kindsByChunk.get(chunk),
  };
}

function serializeClaim({
  digest,
  objectSize,
  section: sectionIndex,
  rows: rowCount,
  plainBytes,
  firstMain,
  firstSub,
}: Claim): string {
  return JSON.stringify([digest, objectSize, sectionIndex, rowCount, plainBytes, firstMain, firstSub]);
}

/** The table section that describes a chunk. */
export interface ChunkPlace {
  readonly table: string;
  readonly section: number;
}

/**
 * The table sections that describe each chunk, by chunk digest. A chunk has several entries if tables disagree about
 * it. Only reading the chunk then shows which table is right.
 */
export type ChunkPlaces = ReadonlyMap<string, readonly ChunkPlace[]>;

/**
 * Returns a function to call for each intact table. It decrypts the table, refutes the map claims that differ
 * from it, and collects the distinct descriptions of each chunk in `tableSectionsByChunk`.
 */
export function createTableChecker(
  check: ClusterCheck,
  cluster: Cluster,
  claims: MapClaims,
): { tableSectionsByChunk: ChunkPlaces; checkTable: (table: DigestedObject) => Promise<void> } {
  const sectionRefsByChunk = new Map<string, (ChunkPlace & { fingerprint: string })[]>();

  const checkTable = async ({ name, digest, size, bytes }: DigestedObject): Promise<void> => {
    const tableBytes =
      bytes ?? (await readUnverifiedObject(cluster.store, name, Math.min(size, MAX_TABLE_BYTES)));
    const sections = decryptUnlessKeyTooOld(check, () => decryptTable(cluster, digest, tableBytes));
    if (sections === undefined) return;
    const fingerprints = sections.map((section) => fingerprintSection(section, name));
    for (const claim of claims.listClaimsForTable(digest)) {
      const section = sections[claim.section];
      if (section === undefined || !claimMatchesSection(claim, section)) {
        claims.markRefuted(digest, claim);
        continue;
      }
      const fingerprint = fingerprints[claim.section]!;
      const knownSectionRefs = sectionRefsByChunk.get(claim.digest) ?? [];
      if (knownSectionRefs.some((place) => place.fingerprint === fingerprint)) continue;
      sectionRefsByChunk.set(claim.digest, [
        ...knownSectionRefs,
        { table: digest, section: claim.section, fingerprint },
      ]);
    }
  };
  return { tableSectionsByChunk: sectionRefsByChunk, checkTable };
}

/** @throws KlosetStoreError `object.malformed` if the columns are invalid */
function fingerprintSection(section: TableSection, name: string): string {
  const { length: rowLengths, count } = decodeColumns(section);
  let totalRowBytes = 0;
  for (let row = 0; row < count; row++) totalRowBytes += rowLengths[row]!;
  if (totalRowBytes !== section.plainBytes) {
    throw new KlosetStoreError(
      'object.malformed',
      `${name} is inconsistent: its rows add up to ${totalRowBytes} bytes.`,
      {
        context: { object: name },
      },
    );
  }
  return `${section.rows} ${section.plainBytes} ${hash('sha256', section.columns, 'base64url')}`;
}

function claimMatchesSection(claim: Claim, section: TableSection): boolean {
  return (
    claim.digest === section.digest &&
    claim.objectSize === section.objectSize &&
    claim.rows === section.rows &&
    claim.plainBytes === section.plainBytes &&
    claim.firstMain === section.firstMain &&
    claim.firstSub === section.firstSub
  );
}

/** Reports each table that disagrees with the first one about a chunk. Use it when the chunk is not read. */
export function reportTableDisagreement(
  check: ClusterCheck,
  tableSectionsByChunk: ChunkPlaces,
  chunkDigest: string,
): void {
  const [firstSectionRef, ...conflictingSectionRefs] = tableSectionsByChunk.get(chunkDigest) ?? [];
  for (const { table: tableDigest } of conflictingSectionRefs) {
    const name = tableName(check.id, tableDigest);
    addFinding(check, name, {
      problem: 'inconsistent',
      message: `${name} and ${tableName(check.id, firstSectionRef!.table)} disagree about the chunk ${chunkDigest}.`,
    });
  }
}

/**
 * Reports every record that contains a refuted claim. Thousands of records make the same claims, so their
 * origins are not kept in memory. Instead all records are read again, which happens only if one was forged.
 */
export async function reportRecordsContradictingTables(
  check: ClusterCheck,
  cluster: Cluster,
  claims: MapClaims,
): Promise<void> {
  if (!claims.isAnyRefuted) return;
  const { id, listing, findings, options } = check;
  for (const snapshotId of listing.snapshots) {
    options.signal?.throwIfAborted();
    const name = snapshotRecordName(id, snapshotId);
    if (findings.has(name)) continue;
    const refutedChunkOrFinding = await catchErrorAsFinding(async () => {
      const record = await readRecordWithoutDecrypting(cluster, snapshotId);
      const effectiveSnapshotMap = decryptUnlessKeyTooOld(check, () =>
        getEffectiveSnapshotMap(check, snapshotId, decryptRecordMap(cluster, snapshotId, record)),
      );
      return effectiveSnapshotMap && claims.findRefutedChunk(effectiveSnapshotMap);
    });
    if (isFinding(refutedChunkOrFinding)) {
      // A record that is missing now was pruned in the meantime.
      if (refutedChunkOrFinding.found.problem !== 'missing')
        addFinding(check, name, refutedChunkOrFinding.found);
    } else if (refutedChunkOrFinding !== undefined) {
      addFinding(check, name, {
        problem: 'inconsistent',
        message: `${name} and ${tableName(id, refutedChunkOrFinding.table)} do not agree about the chunk ${refutedChunkOrFinding.digest}.`,
      });
    }
  }
}
