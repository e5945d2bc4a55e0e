import { type RevisionSpan } from '../change-log/change-log-holes.ts';
import { type LossAnchor } from '../change-log/lost-ends.ts';
import { type CheckProgress } from '../check/check-types.ts';
import { type Claim } from '../check/check-records-against-tables.ts';
import { type Loss } from '../damage/snapshot-losses.ts';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { type Store } from '../store/store.ts';

export interface RepairOptions {
  /** A store with the same keys, from which intact copies are taken. */
  readonly from?: Store | undefined;
  /** The only cluster to repair: its name or folder id. Default: all. */
  readonly cluster?: string | undefined;
  /**
   * Read every object first. By default, only objects in damage notes are read, and missing ones are found by
   * listing.
   */
  readonly readAll?: boolean | undefined;
  readonly progress?: ((progress: CheckProgress) => void) | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Folder for private temporary files. Default: the system's. */
  readonly temporaryFolder?: string | undefined;
  readonly now?: (() => Date) | undefined;
}

/** Where an intact copy of an object was found. */
export type CopyPlace = 'other store' | 'older version' | 'cache';

/** A row in an intact chunk. */
interface RowPlace {
  readonly chunk: string;
  readonly row: number;
}

/** How to rebuild a lost chunk from rows in other chunks. */
export interface ChunkRebuild {
  /** The source of each row of the lost chunk. Undefined for a row that no other chunk has. */
  readonly rows: readonly (RowPlace | undefined)[];
  /** A bitmap of the rows that have a source, in the format of a live map. */
  readonly held: Uint8Array;
  readonly found: number;
}

export type RepairStep = {
  readonly cluster: Cluster;
  /** The name of the object to repair. For a marker step, the name of the snapshot's record. */
  readonly object: string;
} & (
  | { readonly do: 'put back'; readonly from: CopyPlace; readonly size: number }
  | { readonly do: 'make table'; readonly sections: readonly Claim[]; readonly isOpaque: boolean }
  | { readonly do: 'make chunk'; readonly rebuild: ChunkRebuild }
  | {
      readonly do: 'mark incomplete';
      readonly snapshot: string;
      readonly loss: Omit<Loss, 'keys' | 'names'>;
      readonly keys: readonly Uint8Array[];
    }
  | { readonly do: 'mark whole'; readonly snapshot: string }
  | { readonly do: 'mark lost'; readonly revisions: RevisionSpan; readonly next: LossAnchor }
  | { readonly do: 'remove' }
);

/** Damage that the repair cannot fix, with an explanation for the user. */
export interface UnrepairedDamage {
  readonly object: string;
  readonly why: string;
}

/** An incomplete snapshot or a part of the change log that an earlier repair has recorded as permanently lost. */
export type RecordedLoss = { readonly cluster: string } & (
  { readonly snapshot: string } | { readonly revisions: RevisionSpan }
);

export interface RepairPlan {
  /** In execution order. */
  readonly steps: readonly RepairStep[];
  readonly left: readonly UnrepairedDamage[];
  /** The clusters whose damage notes are updated afterwards, with the objects that remain damaged. */
  readonly notes: readonly { readonly cluster: Cluster; readonly damaged: ReadonlySet<string> }[];
}

export interface RepairResult {
  readonly done: readonly RepairStep[];
  readonly failed: readonly { readonly step: RepairStep; readonly error: Error }[];
}
