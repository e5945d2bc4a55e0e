import { ApiProblem } from '@etcd-kloset/client';
import { TARGET_UID } from '@etcd-kloset/platform';
import { type ClusterView, type KlosetApi } from '../api/kloset-api.ts';
import { type BackupTarget, type TargetStatus } from '../resources/backup-target.ts';

const RETRY_AFTER_MS = 10 * 60_000;

type Snapshot = NonNullable<ClusterView['status']['newest']>;

/**
 * A resource that is created again under an old name may declare a new etcd, while the store still has the old one's
 * snapshots. So this class requests a backup for each UID. The API's list of problems decides whether the resource is protected.
 */
export class FirstBackups {
  readonly #api: Pick<KlosetApi, 'requestBackup' | 'getSnapshotLabels'>;
  readonly #stateByTargetUid = new Map<
    string,
    { requestedAt?: number; readonly checked: Map<string, boolean> }
  >();

  constructor(api: Pick<KlosetApi, 'requestBackup' | 'getSnapshotLabels'>) {
    this.#api = api;
  }

  /**
   * Returns the first verified snapshot that is known to belong to this resource. The status preserves it
   * across restarts.
   */
  async findFirstVerifiedBackup(
    target: BackupTarget,
    view: ClusterView | undefined,
  ): Promise<TargetStatus['firstBackup']> {
    const targetUid = target.metadata.uid!;
    if (target.status?.firstBackup?.targetUid === targetUid) return target.status.firstBackup;
    const snapshot = view?.status.newestProven;
    if (view === undefined || snapshot === undefined) return undefined;
    return (await this.#isSnapshotOfTarget(target, view, snapshot))
      ? { snapshot: snapshot.id, targetUid }
      : undefined;
  }

  /**
   * Requests a backup if the resource has none, because the first scheduled backup may be up to a day later.
   */
  async requestBackupIfNone(target: BackupTarget, view: ClusterView): Promise<void> {
    const { schedule, suspended, status } = view;
    if (suspended === true) return;
    const firstBackupTracking = this.#getTargetState(target);
    // A running backup may still use the previous resource's definition.
    if (schedule?.paused !== false || status.snapshots === undefined || status.running !== undefined) return;
    if (performance.now() - (firstBackupTracking.requestedAt ?? -Infinity) < RETRY_AFTER_MS) return;
    if (status.newest !== undefined && (await this.#isSnapshotOfTarget(target, view, status.newest))) return;
    try {
      // All controller replicas use the same idempotency key. The key changes after a failed backup, which
      // allows a retry.
      await this.#api.requestBackup(view.name, `${target.metadata.uid!}-first${status.failed?.job ?? ''}`);
      firstBackupTracking.requestedAt = performance.now();
    } catch (error) {
      if (!(error instanceof ApiProblem) || error.code !== 'idempotency.under-way') throw error;
    }
  }

  /** Forgets all resources except those with these uids. */
  dropTargetsExcept(uids: ReadonlySet<string>): void {
    for (const uid of this.#stateByTargetUid.keys()) if (!uids.has(uid)) this.#stateByTargetUid.delete(uid);
  }

  async #isSnapshotOfTarget(
    target: BackupTarget,
    { name }: ClusterView,
    { id, time }: Snapshot,
  ): Promise<boolean> {
    const { checked: ownershipBySnapshotId } = this.#getTargetState(target);
    let belongsToTarget = ownershipBySnapshotId.get(id);
    if (belongsToTarget === undefined) {
      const snapshotTargetUid = (await this.#api.getSnapshotLabels(name, id))[TARGET_UID];
      // A snapshot from an earlier release has no UID label. It counts if it was taken after the resource was
      // created.
      belongsToTarget =
        snapshotTargetUid === undefined
          ? Date.parse(time) >= Date.parse(target.metadata.creationTimestamp!)
          : snapshotTargetUid === target.metadata.uid;
      // The cache can stay small, because only the newest snapshot and the newest verified one are checked.
      if (ownershipBySnapshotId.size > 2) ownershipBySnapshotId.clear();
      ownershipBySnapshotId.set(id, belongsToTarget);
    }
    return belongsToTarget;
  }

  #getTargetState({ metadata }: BackupTarget): {
    requestedAt?: number;
    readonly checked: Map<string, boolean>;
  } {
    const firstBackupTracking = this.#stateByTargetUid.get(metadata.uid!) ?? {
      checked: new Map<string, boolean>(),
    };
    this.#stateByTargetUid.set(metadata.uid!, firstBackupTracking);
    return firstBackupTracking;
  }
}
