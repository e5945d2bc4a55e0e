import { hasKubeStatus, isNamespaceTerminating, ControllerError } from '../errors.ts';
import { type KubeRequests } from '../kube/kube-client.ts';
import { type KubeObject } from '../kube/kube-object.ts';
import { buildNamespacePath, buildObjectPath } from '../kube/workloads.ts';
import { buildResourcePath } from '../resources/api-group.ts';
import { isRestoreActive, type RestoreRun } from '../resources/restore-run.ts';

const NAME = 'etcd-kloset-restore';
const DURATION_SECONDS = 30;
const RENEW_AFTER_MS = 5000;
/** A write must start this long before the Lease expires. */
const MARGIN_MS = 10_000;

interface Lease extends KubeObject {
  readonly spec?: { readonly holderIdentity?: string; readonly renewTime?: string };
}

/** Whether a request failed because the namespace is being deleted. That also deletes the controller's RoleBindings there. */
export async function isCausedByNamespaceDeletion(
  kube: KubeRequests,
  namespace: string,
  error: unknown,
): Promise<boolean> {
  if (isNamespaceTerminating(error)) return true;
  if (!hasKubeStatus(error, 403)) return false;
  const namespaceObject = await kube.get<KubeObject>(buildNamespacePath(namespace)).catch(() => undefined);
  return namespaceObject?.metadata.deletionTimestamp !== undefined;
}

/**
 * A Lease that admits one RestoreRun per namespace, and one controller per run. Without it, a second controller could repeat an
 * earlier step, such as stopping etcd, after the first has moved on.
 */
export class NamespaceLock {
  readonly #kube: KubeRequests;
  readonly #namespace: string;
  readonly #runUid: string;
  readonly #holder: string;
  #heldUntil = 0;

  /** @param controllerIdentity names this controller. A restarted container keeps its name, and so continues without waiting */
  constructor(kube: KubeRequests, { metadata }: RestoreRun, controllerIdentity: string) {
    this.#kube = kube;
    this.#namespace = metadata.namespace!;
    this.#runUid = metadata.uid!;
    this.#holder = `${this.#runUid}/${controllerIdentity}`;
  }

  /** The time until which it is safe to start a write. */
  get heldUntil(): number {
    return this.#heldUntil - MARGIN_MS;
  }

  /** Returns a client that refuses to write once the Lease is about to expire. */
  createLeaseGuardedClient(): KubeRequests {
    const kube = this.#kube;
    const writeIfLockHeld = <Result>(write: () => Promise<Result>): Promise<Result> =>
      Date.now() < this.heldUntil
        ? write()
        : Promise.reject(
            new ControllerError('controller.lease-expired', 'The Lease has to be renewed first.', {
              retryable: true,
            }),
          );
    return {
      get: (path) => kube.get(path),
      find: (path) => kube.find(path),
      list: (path, selector) => kube.list(path, selector),
      create: (path, object) => writeIfLockHeld(() => kube.create(path, object)),
      replace: (path, object) => writeIfLockHeld(() => kube.replace(path, object)),
      patch: (path, patch) => writeIfLockHeld(() => kube.patch(path, patch)),
      removeIfPresent: (path, options) => writeIfLockHeld(() => kube.removeIfPresent(path, options)),
    };
  }

  /** Takes or renews the Lease. Returns false while another controller or another run has it. */
  async tryAcquireOrRenew(): Promise<boolean> {
    const path = buildObjectPath('Lease', this.#namespace, NAME);
    const lease = await this.#readLease();
    const now = Date.now();
    const renewedAt = Date.parse(lease?.spec?.renewTime ?? '') || 0;
    const holdsLease = lease?.spec?.holderIdentity === this.#holder;
    this.#heldUntil = holdsLease ? renewedAt + DURATION_SECONDS * 1000 : 0;
    if (holdsLease && now - renewedAt < RENEW_AFTER_MS) return true;
    if (!holdsLease && (now - renewedAt < DURATION_SECONDS * 1000 || (await this.isAnotherRunActive())))
      return false;
    const renewTime = new Date(now).toISOString().replace('Z', '000Z');
    const renewedLease = {
      metadata: { name: NAME, resourceVersion: lease?.metadata.resourceVersion },
      spec: { holderIdentity: this.#holder, leaseDurationSeconds: DURATION_SECONDS, renewTime },
    };
    try {
      await (lease === undefined
        ? this.#kube.create(buildObjectPath('Lease', this.#namespace), renewedLease)
        : this.#kube.replace(path, renewedLease));
    } catch (error) {
      if (hasKubeStatus(error, 409)) return false;
      if (!(await isCausedByNamespaceDeletion(this.#kube, this.#namespace, error))) throw error;
      // Continue without the Lease while the namespace is being deleted. The run must still resume its operator and
      // drop its finalizer, or the deletion would never finish.
    }
    this.#heldUntil = now + DURATION_SECONDS * 1000;
    return true;
  }

  /** Lets the next run or controller continue at once. */
  async release(): Promise<void> {
    const path = buildObjectPath('Lease', this.#namespace, NAME);
    this.#heldUntil = 0;
    const lease = await this.#readLease();
    if (lease?.spec?.holderIdentity === this.#holder)
      await this.#kube.removeIfPresent(path, {
        preconditions: { resourceVersion: lease.metadata.resourceVersion },
      });
  }

  async #readLease(): Promise<Lease | undefined> {
    try {
      return await this.#kube.find<Lease>(buildObjectPath('Lease', this.#namespace, NAME));
    } catch (error) {
      if (await isCausedByNamespaceDeletion(this.#kube, this.#namespace, error)) return undefined;
      throw error;
    }
  }

  /** An active run blocks the other runs of its namespace, even while its controller is down. */
  async isAnotherRunActive(): Promise<boolean> {
    const { items: restoreRuns } = await this.#kube.list<RestoreRun>(
      buildResourcePath('restoreruns', { namespace: this.#namespace }),
    );
    const activeUids = restoreRuns.filter(isRestoreActive).map(({ metadata }) => metadata.uid);
    return activeUids.length > 0 && !activeUids.includes(this.#runUid);
  }
}
