/** A suspicion about a cluster's history. It holds the earlier restore points until it is confirmed. */
export interface Incident {
  /** What a confirmation names. It is the same in every copy of the store. */
  readonly id: string;
  readonly kind:
    | 'new-cluster'
    | 'key-loss'
    | 'wrong-time'
    | 'forgotten'
    | 'unpinned'
    | 'recovery-window'
    | 'weakened'
    | 'unreadable';
  readonly time: Date;
  /** For a violation, it is a sentence that names the key and the time. Otherwise it is a clause. */
  readonly message: string;
  /** The snapshots that a key has forgotten, unpinned or added. */
  readonly snapshots: readonly string[];
  /** The snapshots that show the incident, and must therefore stay. */
  readonly evidenceIds: readonly string[];
  /** Whether a key has acted against the policy. No confirmation by such a key silences it. */
  readonly isViolation: boolean;
  /** Whether only the owner key releases what the incident holds. */
  readonly needsOwner: boolean;
  /** Whether a key has confirmed the incident that is too weak to release what it holds. */
  readonly isSilenced: boolean;
}

/** An incident before the confirmations are applied. */
export interface Suspicion extends Omit<Incident, 'needsOwner' | 'isSilenced'> {
  /** Whether confirmations of other ids cover the incident. */
  readonly isConfirmedBy?: (ids: readonly string[]) => boolean;
}

/** What monitoring reports of an ordinary incident. */
export type Hold = Pick<Incident, 'id' | 'kind' | 'message' | 'isSilenced' | 'needsOwner'>;
