import { createNeededObjectIndex, type NeededObjectIndex } from '../check/needed-objects.ts';
import { type KlosetStoreError } from '../errors.ts';
import { type NeededObject } from '../format/snapshot-map.ts';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { getDeletionTimings, readStoreClock } from '../store/store.ts';
import { applyReplacementsToNeededObjects, type Replacements } from '../damage/replaced-object-markers.ts';
import { isStoreFull } from '../markers/deferred-markers.ts';
import { DeletionLists, putDeletionList } from '../pending-deletion/deletion-lists.ts';
import { type Amount, ObjectDeleter, type DeferredDeletions } from './object-deleter.ts';
import { type DecidePrune } from './prune-decision.ts';

export interface PrunedCluster {
  /** The cluster's folder id. */
  readonly cluster: string;
  /** Ids of forgotten snapshots whose records were removed. */
  readonly removed: readonly string[];
  /** Forgotten snapshots that were not deleted, with the reasons. */
  readonly kept: readonly { readonly snapshot: string; readonly reasons: readonly string[] }[];
  /** The number of expired change-log objects that were deleted. */
  readonly followed: number;
  readonly freed: Amount;
  readonly waiting: readonly DeferredDeletions[];
  /** The error that stopped the prune of this cluster or left it incomplete, if any. */
  readonly stopped: KlosetStoreError | undefined;
  readonly warnings: readonly string[];
}

export interface PruneClusterOptions {
  readonly dryRun: boolean;
  /** Tests whether the store is full although it accepts small objects. */
  readonly isStoreTooFullForChunk: () => Promise<boolean>;
  /** Whether the cluster may have a change log. */
  readonly hasChangeLog: boolean;
  readonly decide: DecidePrune;
  readonly signal: AbortSignal | undefined;
  readonly now: () => Date;
}

/** The number of deletions between two checks of the store's clock. */
export const DELETE_CONCURRENCY = 16;

/** The state that the steps of one cluster's prune share, and the announcement of their deletions. */
export class PruneRun {
  readonly cluster: Cluster;
  readonly options: PruneClusterOptions;
  readonly deletedSnapshotIds: string[] = [];
  readonly kept: PrunedCluster['kept'][number][] = [];
  deletedChangeLogObjects = 0;
  /** The time of an `expiry` entry that a full store has refused. */
  unrecordedExpiry: Date | undefined;
  readonly deleter: ObjectDeleter;
  readonly warnings = new Set<string>();
  readonly needs: NeededObjectIndex = createNeededObjectIndex();
  /** The snapshots whose needed objects are in `needs` and that this run has not deleted. */
  readonly records = new Set<string>();
  readonly deletionLists: DeletionLists;
  /** The digests that this run has put on a deletion list. */
  readonly announcedDigests = new Set<string>();
  /** When this run last wrote an announcement, by the store's clock. */
  #announcedAt = new Date(0);
  isNeeded: (kind: NeededObject['kind'], digest: string) => boolean = () => true;
  replacements: Replacements = new Map();
  /** Snapshots whose `forgotten` marker was signed with a retired maintenance key. */
  readonly forgottenWithRetiredKey = new Set<string>();
  reportedError: KlosetStoreError | undefined;
  /** Whether the rules of full-store.ts apply. */
  isStoreFull = false;

  constructor(cluster: Cluster, options: PruneClusterOptions) {
    this.cluster = cluster;
    this.options = options;
    const warn = (warning: string): void => void this.warnings.add(warning);
    this.deleter = new ObjectDeleter(cluster.store, options, (error) => this.recordFailure(error));
    this.deletionLists = new DeletionLists(cluster, warn);
  }

  buildReport(): PrunedCluster {
    return {
      cluster: this.cluster.id,
      removed: this.deletedSnapshotIds,
      kept: this.kept,
      followed: this.deletedChangeLogObjects,
      freed: this.deleter.freed,
      waiting: this.deleter.waiting,
      stopped: this.reportedError,
      warnings: [...this.warnings],
    };
  }

  /** Records a failure after which the run continues. Each is a warning, and the first is also the run's error. */
  recordFailure(error: KlosetStoreError): void {
    this.warnings.add(error.message);
    this.reportedError ??= error;
  }

  addRecordNeeds(snapshotId: string, needs: readonly NeededObject[]): void {
    if (this.records.has(snapshotId)) return;
    this.records.add(snapshotId);
    // Keep a damaged original as long as its replacement, because older versions do not know about
    // replacements.
    const { neededObjects, replaced: replacedOriginals } = applyReplacementsToNeededObjects(
      needs,
      this.replacements,
    );
    this.needs.addAndFindSizeConflicts(snapshotId, [...neededObjects, ...replacedOriginals]);
  }

  /**
   * Writes a deletion list, which signals that deletions are starting. They must finish within `deletionWindowMs`,
   * because other operations wait only that long.
   */
  async announceDeletions(objects: readonly NeededObject[]): Promise<void> {
    if (this.options.dryRun) return;
    this.#announcedAt = await readStoreClock(this.cluster.store);
    await putDeletionList(this.cluster, objects, this.options.now());
    for (const { digest } of objects) this.announcedDigests.add(digest);
  }

  /** Runs a step that writes to the store. @returns false if the step ended early because the store is full */
  async runStepCatchingStoreFull(step: () => Promise<void>): Promise<boolean> {
    try {
      await step();
      return true;
    } catch (error) {
      if (!isStoreFull(error)) throw error;
      this.isStoreFull = true;
      return false;
    }
  }

  /** @param announcedAt Default: when this run last wrote an announcement */
  async isAnnouncementFresh(announcedAt = this.#announcedAt): Promise<boolean> {
    const { deletionWindowMs, maxListingAgeMs } = getDeletionTimings(this.cluster.store);
    return this.isWithinMaxAgeOrDryRun(announcedAt, deletionWindowMs - 2 * maxListingAgeMs);
  }

  async isWithinMaxAgeOrDryRun(since: Date, maxAgeMs: number): Promise<boolean> {
    return this.options.dryRun || +(await readStoreClock(this.cluster.store)) - +since <= maxAgeMs;
  }
}
