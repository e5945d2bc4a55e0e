import {
  isAncestorOrSelf,
  type Period,
  type Row,
  type State,
  stateAt,
  statesAfter,
} from '../model/etcd-model.ts';
import { type SimulatedStore, type World } from '../world.ts';
import { findRestorableStates, type StoredPiece, type Piece } from './inventory.ts';

/** What is true of one store at one time, according to the model. */
export class StoreFacts {
  readonly world: World;
  readonly store: SimulatedStore;
  /** All pieces in the store, oldest first. */
  readonly pieces: readonly StoredPiece[];
  /** The pieces that were read from the running cluster. */
  readonly livePieces: readonly StoredPiece[];
  readonly #restorable = new Map<number, Set<State>>();

  constructor(world: World, store: SimulatedStore) {
    this.world = world;
    this.store = store;
    this.pieces = world.inventory.list(store);
    this.livePieces = this.pieces.filter(({ kind, isForeign }) => kind !== 'import' && !isForeign);
  }

  restorableStates(era: number): Set<State> {
    if (!this.#restorable.has(era)) this.#restorable.set(era, findRestorableStates(this.pieces, era));
    return this.#restorable.get(era)!;
  }

  /** The piece with the newest stored write, whether or not it can be restored. */
  get newest(): StoredPiece | undefined {
    return this.livePieces.at(-1);
  }

  /** The last state that can be restored in the era of the newest stored write. */
  get newestRestorable(): State | undefined {
    const states = this.newest === undefined ? [] : [...this.restorableStates(this.newest.era)];
    return states.sort((a, b) => a.revision - b.revision).at(-1);
  }

  periodAt(timeMs: number): Period {
    const { periods } = this.world.etcd;
    return periods.findLast(({ since }) => since <= timeMs) ?? periods[0]!;
  }

  /** Whether the cluster had a state at any time of an interval. */
  hadState(state: State, fromMs: number, toMs: number): boolean {
    return this.world.etcd.periods.some(
      ({ disk, since }, index, periods) =>
        disk.state === state && since <= toMs && (periods[index + 1]?.since ?? Infinity) >= fromMs,
    );
  }

  /** Whether the name was ever used for the other cluster, in any store. */
  get hasForeignBackup(): boolean {
    return [...this.world.inventory.pieces.values()].some(({ isForeign }) => isForeign);
  }

  /** Whether the other cluster had the name first, as far as the store knew. */
  get hasForeignOwner(): boolean {
    const isFirstForeign = ({ isForeign, isFirst }: Piece): boolean => isForeign && isFirst === true;
    if (this.pieces.some(isFirstForeign)) return true;
    // After its first snapshot was forgotten, that cluster keeps the name if the last backup of our cluster has warned about that.
    const all = [...this.world.inventory.pieces.values()];
    const first = all.findIndex(isFirstForeign);
    const ownBackups = all
      .slice(first + 1)
      .filter(({ kind, isForeign }) => kind === 'snapshot' && !isForeign);
    return first !== -1 && ownBackups.at(-1)?.hasWarned !== false;
  }

  isForeignState(state: State): boolean {
    return this.world.otherEtcd.periods.some(({ disk }) => disk.state === state);
  }

  /**
   * Whether our cluster has a snapshot that is not forgotten. A backup that overlapped the other cluster's next one does not count,
   * because that one could not record it. An operator's confirmation leaves only the earlier times to the other cluster.
   */
  isNameContestedAt(timeMs: number): boolean {
    const all = [...this.world.inventory.pieces.values()];
    const overlaps = (own: Piece): boolean =>
      all.some(
        ({ isForeign, observedAt, startedAt }) =>
          isForeign && own.observedAt <= observedAt && startedAt! <= own.storedAt!,
      );
    const own = this.livePieces.findLast(({ kind }) => kind === 'snapshot');
    const declaration = all.find(({ id }) => this.world.declaredSnapshotIds.has(id));
    return timeMs >= (declaration?.observedAt ?? 0) && own?.isIntact === true && !overlaps(own);
  }

  get hasRollback(): boolean {
    return this.world.etcd.period.era > 0;
  }

  /** Whether a stored piece lacks the first keys of an earlier piece, or shares no key version with anything that was stored before it. */
  get hasDataLoss(): boolean {
    const own = [...this.world.inventory.pieces.values()].filter(({ isForeign }) => !isForeign);
    return own.some(
      (later, index) =>
        own.some((earlier) => earlier.era !== later.era && hasLostData(earlier.state, later.state)) ||
        sharesNoKey(own.slice(0, index), later),
    );
  }

  get hasApparentDataLoss(): boolean {
    return this.hasDataLoss || this.hasMistakableRollback;
  }

  /** Whether there was one of the rollbacks that a backup mistakes for a data loss. ../README.md lists them. */
  get hasMistakableRollback(): boolean {
    const isNameUndecidable =
      this.hasForeignBackup && this.hasRollback && this.damagedObjects(/\/tables\//).length > 0;
    return isNameUndecidable || this.#hasUnrecordedRollback || this.hasAlternatingClusterIds;
  }

  /** Whether restores switched the cluster id back and forth, like a clone that is backed up in turn with its original. */
  get hasAlternatingClusterIds(): boolean {
    const { periods } = this.world.etcd;
    const clusterIds = [...this.world.inventory.pieces.values()]
      .filter(({ kind, isForeign }) => kind === 'snapshot' && !isForeign)
      .map(({ era }) => periods.find((period) => period.era === era)!.disk.clusterId)
      .filter((id, index, ids) => id !== ids[index - 1]);
    return clusterIds.some(
      (id, index) =>
        index >= 3 && id === clusterIds[index - 2] && clusterIds[index - 1] === clusterIds[index - 3],
    );
  }

  /** Whether a cluster without a UID was rolled back with other tools. The operator is then asked once. */
  get #hasUnrecordedRollback(): boolean {
    const { hasUids, etcd, recordedEras } = this.world;
    const hasSnapshotWithoutUid = [...this.world.inventory.pieces.values()].some(
      ({ kind, state }) =>
        kind !== 'segment' && !(hasUids && state.keys.has('/registry/namespaces/kube-system')),
    );
    return hasSnapshotWithoutUid && etcd.period.era > recordedEras.size;
  }

  /** Whether a state lacks the data of a piece or an imported file from an earlier era. It must then be restored only by an explicit choice. */
  isAfterDataLoss(state: State, era: number): boolean {
    return [...this.world.inventory.pieces.values()].some(
      (piece) => !piece.isForeign && piece.era < era && hasLostData(piece.state, state),
    );
  }

  /** Whether a snapshot of a later era was stored while the store had no snapshot yet. Its backup could not detect a data loss. */
  wasOvertaken(era: number): boolean {
    return this.livePieces.some((piece) => piece.era > era && piece.isFirst === true);
  }

  /** The snapshot that shows that the cluster has lost the data of the store's first piece, unless an operator has accepted that or recovered that state. */
  get openDataLoss(): StoredPiece | undefined {
    const snapshots = this.livePieces.filter(({ kind, isIntact }) => kind === 'snapshot' && isIntact);
    const [before, latest] = [snapshots.findLast(({ era }) => era < snapshots.at(-1)!.era), snapshots.at(-1)];
    const first = snapshots.find(({ state }) => hasData(state));
    if (
      before === undefined ||
      latest === undefined ||
      first === undefined ||
      this.world.declaredSnapshotIds.size > 0 ||
      this.#wasRecoveredWithoutDataOf(before)
    )
      return undefined;
    const isFirstLoss = !hasLostData(first.state, before.state);
    // The cluster may have been restored from a file or a damaged snapshot that was stored before all of these.
    const original = [...this.world.inventory.pieces.values()].find(
      ({ isForeign, state }) => !isForeign && hasData(state),
    )!;
    // If a slow backup stores the first data only after the loss, one later backup may have overtaken it. See ../README.md.
    const decidingBackup = snapshots.filter(({ era }) => era === latest.era)[1] ?? latest;
    const couldBeDetected = first.storedAt! < decidingBackup.listedAt!;
    return isFirstLoss &&
      couldBeDetected &&
      !mayHaveOnlyExpired(before.state, latest.state) &&
      hasLostData(original.state, latest.state) &&
      latest.era === this.newest!.era &&
      hasLostData(before.state, latest.state)
      ? latest
      : undefined;
  }

  /** Whether an operator has since recovered a state from before this piece's first write. */
  #wasRecoveredWithoutDataOf({ era, state }: Piece): boolean {
    const { etcd, recordedEras } = this.world;
    return [...recordedEras].some(
      (recorded) =>
        recorded > era && hasLostData(state, etcd.periods.find((each) => each.era === recorded)!.disk.state),
    );
  }

  /** The objects of this store, or of the store that it was copied from, that were lost or corrupted. */
  damagedObjects(folder: RegExp): readonly { readonly damagedAt?: number }[] {
    const { primary } = this.world.stores;
    return [...new Set([this.store, primary])].flatMap(({ storage }) =>
      storage.written.filter(({ name, damagedAt }) => damagedAt !== undefined && folder.test(name)),
    );
  }

  /** Whether objects were damaged since the last check. The catalog reads only listings and headers, so it cannot know. */
  hasUncheckedDamage(folder: RegExp): boolean {
    return this.damagedObjects(folder).some(({ damagedAt }) => damagedAt! >= this.store.checkedAt);
  }

  /** Whether an intact segment continues from a state that cannot be restored, although a snapshot of an earlier state exists. */
  hasHoleAfter(base: StoredPiece): boolean {
    const restorable = this.restorableStates(base.era);
    return this.livePieces.some(
      ({ kind, era, isIntact, state }) =>
        kind === 'segment' &&
        isIntact &&
        era === base.era &&
        isAncestorOrSelf(base.state, state) &&
        !restorable.has(state),
    );
  }
}

/** Whether a later state lacks even the first write of an earlier one. */
function hasLostData(earlier: State, later: State): boolean {
  const first = statesAfter(earlier, 1).find(hasData);
  return first !== undefined && !isAncestorOrSelf(first, later);
}

/** Whether a restore with a revision bump removed only transient keys. `recover` leaves the same data when it ends leases. See ../README.md. */
function mayHaveOnlyExpired(earlier: State, later: State): boolean {
  const isTransient = ({ userKey, lease }: Row): boolean =>
    lease !== 0 || userKey.startsWith('/registry/leases/');
  return (
    (later.keys.get('')?.revision ?? 0) > earlier.revision &&
    [...earlier.keys.values()].every((row) => row.userKey === '' || isTransient(row))
  );
}

/** Whether a snapshot after a rollback has no key in any version that was stored before it. That looks exactly like a data loss. */
function sharesNoKey(stored: readonly Piece[], { kind, era, state }: Piece): boolean {
  const earlier = stored.filter((each) => each.kind !== 'import' && each.era < era && hasData(each.state));
  const hasSharedKey = (each: Piece): boolean =>
    [...state.keys].some(
      ([key, row]) => key !== '' && isAncestorOrSelf(stateAt(state, row.revision), each.state),
    );
  return kind === 'snapshot' && earlier.length > 0 && !earlier.some(hasSharedKey);
}

/** A revision bump leaves a row with an empty key, which is not data. */
function hasData({ keys }: State): boolean {
  return keys.size > Number(keys.has(''));
}
