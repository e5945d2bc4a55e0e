import { KlosetStoreError } from '../errors.ts';
import {
  clusterPrefix,
  formatEpochId,
  epochAnnouncementName,
  EPOCHS_PREFIX,
  markerName,
  parseObjectName,
} from '../format/object-names.ts';
import type { MasterBundle } from '../keys/master-bundle.ts';
import { type KeyRing, describeRole } from '../keys/key-ring.ts';
import type { Cluster } from '../cluster/cluster-folder.ts';
import { COMMIT_GRACE_MS } from '../keys/late-writes-with-retired-keys.ts';
import { readValidMarkers } from '../markers/markers.ts';
import { type Store } from '../store/store.ts';
import {
  type Announcement,
  announcementSchema,
  classifyNextEpochAnnouncement,
  isSignedByOwner,
  readAnnouncement,
} from './epoch-announcements.ts';

/** Checks that the keys in use have not been retired by a rotation. key-rotation.ts states the invariants. */

/**
 * Call this before issuing keys, because keys of an ended epoch are useless.
 *
 * @throws `key.ended`
 */
export async function requireNewestEpoch(store: Store, bundle: MasterBundle): Promise<void> {
  if ((await classifyNextEpochAnnouncement(store, bundle)) !== 'owner') return;
  throw new KlosetStoreError(
    'key.ended',
    `The keys of this store were rotated, and the given key cannot open epoch ${bundle.current + 1}.`,
    {
      advice:
        'If the rotation happened just now, run the command again. Otherwise ask another owner to add you again with `etcd-kloset keys add`. If the key file of the epoch is damaged, `etcd-kloset check` reports it.',
    },
  );
}

/**
 * Call this before forgetting or deleting anything, because markers signed with a retired maintenance key are
 * ignored.
 *
 * @param warn called if the key is in its overlap period, or if the announcement may be forged
 * @throws `key.ended`; `key.needs-keeper`
 */
export async function requireCurrentMaintenanceKey(
  store: Store,
  ring: KeyRing,
  warn: (sentence: string) => void,
): Promise<void> {
  ring.maintenancePrivateKey(ring.epoch);
  await requireNextEpochNotStarted(store, ring, warn);
}

/**
 * @param backupTimes default: the store's current time
 * @throws `key.ended`
 */
export async function requireNextEpochNotStarted(
  store: Store,
  ring: KeyRing,
  warn: (sentence: string) => void,
  backupTimes?: Pick<EpochCheck, 'begun' | 'now'>,
): Promise<void> {
  const nextEpoch = ring.epoch + 1;
  const announcement = await readAnnouncement(store, ring, nextEpoch);
  if (announcement === undefined || typeof announcement === 'string') return;
  if (!isAnnouncementTrusted(ring, announcement)) {
    warn(formatUnsignedAnnouncementWarning(epochAnnouncementName(nextEpoch)));
    return;
  }
  const now = backupTimes?.now ?? (await store.storage.now());
  warnOrThrowForRotatedKeys(ring, announcement.begins, { begun: backupTimes?.begun ?? now, now, warn });
}

/**
 * Returns when the keys of an epoch are retired (RFC 3339). It is undefined if no rotation has ended that epoch, or if the
 * epoch is newer than the ring.
 *
 * @throws StorageError
 */
export async function readEpochEnd(
  store: Store,
  ring: KeyRing,
  epoch = ring.epoch,
): Promise<string | undefined> {
  if (epoch !== ring.epoch) return ring.epochs.find((each) => each.epoch > epoch)?.created;
  const announcement = await readAnnouncement(store, ring, epoch + 1);
  return typeof announcement === 'object' && isAnnouncementTrusted(ring, announcement)
    ? announcement.begins
    : undefined;
}

/**
 * A credential from an earlier release cannot verify the owner's signature, so it accepts any announcement.
 */
function isAnnouncementTrusted(ring: KeyRing, { isByOwner }: Pick<Announcement, 'isByOwner'>): boolean {
  return isByOwner || ring.announcingPublicKey() === undefined;
}

/** The warning for an announcement that only the maintenance key signed. */
export function formatUnsignedAnnouncementWarning(name: string): string {
  return `${name} announces a key rotation, but no owner signed it, so it is ignored. Either an owner rotated the keys with an earlier release, or a maintenance key was stolen. An owner should run \`etcd-kloset keys rotate\`.`;
}

/** What a backup needs to check whether its keys are still valid. */
interface EpochCheck {
  /** The ids of the `epoch` markers in the cluster's listing. */
  readonly epochs: readonly string[];
  /**
   * Whether the cluster's folder certainly existed before any announcement of the next epoch. A key rotation writes `epoch`
   * markers only for existing clusters, so every other check also reads the store-wide announcement in `epochs/`.
   */
  readonly predatesNextEpoch?: boolean | undefined;
  /** When the backup began. */
  readonly begun: Date;
  readonly now: Date;
  readonly warn: (sentence: string) => void;
}

/**
 * Repeats {@link requireCurrentEpoch} before the record is written, if the backup ran long enough for its
 * keys to have ended.
 *
 * @throws `key.ended`
 */
export async function recheckEpochBeforeCommit(
  cluster: Cluster,
  check: Omit<EpochCheck, 'epochs'>,
): Promise<void> {
  if (check.now.getTime() - check.begun.getTime() < COMMIT_GRACE_MS) return;
  const epochMarkerIds: string[] = [];
  for await (const { name } of cluster.store.storage.list(`${clusterPrefix(cluster.id)}${EPOCHS_PREFIX}`)) {
    const { kind, id } = parseObjectName(name);
    if (kind === 'epoch') epochMarkerIds.push(id);
  }
  await requireCurrentEpoch(cluster, { ...check, epochs: epochMarkerIds });
}

/**
 * Refuses to back up with keys whose epoch has ended, because readers would not trust the snapshot.
 *
 * @throws `key.ended`
 */
export async function requireCurrentEpoch(
  cluster: Cluster,
  { epochs: epochMarkerIds, predatesNextEpoch = false, begun: backupStartTime, now, warn }: EpochCheck,
): Promise<void> {
  const { ring, id } = cluster;
  const nextEpoch = ring.epoch + 1;
  if (!epochMarkerIds.includes(formatEpochId(nextEpoch)))
    return predatesNextEpoch
      ? undefined
      : requireNextEpochNotStarted(cluster.store, ring, warn, { begun: backupStartTime, now });
  const warnAboutIgnoredMarker = (name: string, { message }: Error): void => {
    warn(`${name} is ignored: ${message}`);
  };
  const nextEpochMarker = (
    await readValidMarkers(cluster, 'epoch', [formatEpochId(nextEpoch)], warnAboutIgnoredMarker)
  ).get(formatEpochId(nextEpoch));
  if (nextEpochMarker === undefined) return;
  // Accept only an announcement signed in our own epoch, because older keys may be stolen.
  const announcement =
    nextEpochMarker.epoch === ring.epoch
      ? announcementSchema.safeParse({ ...nextEpochMarker, format: 1 }).data
      : undefined;
  if (
    announcement === undefined ||
    !isAnnouncementTrusted(ring, { isByOwner: isSignedByOwner(ring, nextEpoch, announcement) })
  ) {
    warn(formatUnsignedAnnouncementWarning(markerName(id, 'epoch', formatEpochId(nextEpoch))));
    return;
  }
  warnOrThrowForRotatedKeys(ring, announcement.begins, { begun: backupStartTime, now, warn });
}

/**
 * @param nextEpochStart when the next epoch begins, which ends the keys in `ring`
 * @throws `key.ended`
 */
function warnOrThrowForRotatedKeys(
  ring: KeyRing,
  nextEpochStart: string,
  { begun: backupStartTime, now, warn }: Omit<EpochCheck, 'epochs'>,
): void {
  const keysValidUntil = new Date(nextEpochStart);
  const nextEpoch = ring.epoch + 1;
  const rotationMessage = `the keys of this store were rotated from epoch ${ring.epoch} to epoch ${nextEpoch}`;
  if (now < keysValidUntil) {
    warn(
      `${rotationMessage}. This ${describeRole(ring.role)} key is valid until ${keysValidUntil.toISOString()}: ${formatRenewalAdvice(ring)}`,
    );
    return;
  }
  if (backupStartTime < keysValidUntil && now.getTime() < keysValidUntil.getTime() + COMMIT_GRACE_MS) {
    warn(
      `${rotationMessage} while this backup was running. The backup is valid, but the next one needs a new key: ${formatRenewalAdvice(ring)}`,
    );
    return;
  }
  const outcomeText = ring.role === 'keeper' ? 'nothing was changed' : 'the old key can store nothing more';
  throw new KlosetStoreError(
    'key.ended',
    `${rotationMessage} at ${keysValidUntil.toISOString()}; ${outcomeText}.`,
    {
      advice: `${formatRenewalAdvice(ring)[0]!.toUpperCase()}${formatRenewalAdvice(ring).slice(1)}.`,
      context: { epoch: ring.epoch, newest: nextEpoch },
    },
  );
}

function formatRenewalAdvice({ role, clusterOnly: onlyAllowedCluster, epoch, epochs }: KeyRing): string {
  if (epochs.some((each) => each.epoch > epoch)) return 'give the new key to the services that still lack it';
  if (role === 'owner') return 'ask another owner to add you again with `etcd-kloset keys add`';
  const clusterFlag =
    onlyAllowedCluster === undefined ? '' : ` --cluster ${JSON.stringify(onlyAllowedCluster.name)}`;
  return `ask the store's owner to create a new key with \`etcd-kloset keys ${describeRole(role)}${clusterFlag}\``;
}
