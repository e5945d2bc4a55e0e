import { notFoundError } from '../http/read-object.ts';
import {
  type LockTestResult,
  type LockProbe,
  buildLockReport,
  newProbeObjectName,
  probeLockEnforcement,
} from '../http/probe-lock-enforcement.ts';
import { assertObjectName } from '../object-name.ts';
import { type LockReport, type LockState, type LockTerms, type ObjectLock } from '../storage.ts';
import { StorageError } from '../storage-error.ts';
import { type AzblobConnection } from './azblob-connection.ts';
import { getErrorCode, getHttpStatus } from './azblob-error.ts';
import { getBlobClient, readBlobProperties } from './blobs.ts';
import { listVersions } from './list-blobs.ts';

/**
 * Object locks through Azure's version-level immutability. Governance mode is an `Unlocked` policy, which
 * anyone with permission to set policies can remove. Compliance mode is a `Locked` policy, which nobody can
 * remove.
 */
export function createBlobLock(azure: AzblobConnection): ObjectLock {
  return {
    get requestedTerms() {
      return azure.address.lock;
    },
    requestTerms(terms) {
      azure.address.lock = terms;
    },

    verifyEnforcement: ({ signal } = {}) => verifyLockEnforcement(azure, signal),

    async getLock(name, { signal } = {}) {
      assertObjectName(name);
      return azure.request(`read the lock of ${name}`, signal, 0, (abortSignal) =>
        readVersionLock(azure, name, undefined, abortSignal),
      );
    },

    async extend(name, until, { signal, defaultMode = 'governance' } = {}) {
      assertObjectName(name);
      const requestedMode = azure.address.lock?.mode ?? defaultMode;
      // Extend every version: if the blob was overwritten, snapshots need an older one.
      const versions = await listVersions(azure, name, signal);
      if (versions.length === 0) throw notFoundError(name);
      for (const { version: versionId } of [...versions].reverse()) {
        await azure.request(`extend the lock of ${name}`, signal, 0, (abortSignal) =>
          extendVersionLock(azure, name, versionId, until, requestedMode, abortSignal),
        );
      }
    },
  };
}

async function extendVersionLock(
  azure: AzblobConnection,
  name: string,
  versionId: string,
  until: Date,
  requestedMode: LockTerms['mode'],
  abortSignal: AbortSignal,
): Promise<void> {
  const properties = await readBlobProperties(azure, name, versionId, abortSignal);
  const { immutabilityPolicyExpiresOn: lockedUntil, immutabilityPolicyMode: mode } = properties ?? {};
  const hasComplianceMode = /^locked$/i.test(mode ?? '');
  // An interrupted upload may have left an unlocked policy although the address asks for compliance mode.
  const needsComplianceMode = hasComplianceMode || requestedMode === 'compliance';
  const isLockedLongEnough = lockedUntil !== undefined && lockedUntil >= until;
  if (properties === undefined || (isLockedLongEnough && hasComplianceMode === needsComplianceMode)) return;
  try {
    await getBlobClient(azure, name, versionId).setImmutabilityPolicy(
      {
        expiriesOn: isLockedLongEnough ? lockedUntil : until,
        policyMode: needsComplianceMode ? 'Locked' : 'Unlocked',
      },
      { abortSignal },
    );
  } catch (error) {
    const status = getHttpStatus(error) ?? 0;
    if (status < 400 || status >= 500 || (await hasVersionImmutability(azure, abortSignal))) throw error;
    throw new StorageError(
      'storage.denied',
      `Blobs in the container ${azure.address.container} cannot be locked: it has no version-level immutability.`,
      {
        advice:
          'Enable version-level immutability for the container. Or create a container that has it, create a store there with `init --copy-keys-from`, and copy the snapshots to it.',
        cause: error,
      },
    );
  }
}

async function hasVersionImmutability(azure: AzblobConnection, abortSignal: AbortSignal): Promise<boolean> {
  return (
    (await azure.container.getProperties({ abortSignal })).isImmutableStorageWithVersioningEnabled === true
  );
}

/** Returns the current lock of a blob or version, or undefined if it is unlocked or does not exist. */
export async function readVersionLock(
  azure: AzblobConnection,
  name: string,
  versionId: string | undefined,
  abortSignal: AbortSignal,
): Promise<LockState | undefined> {
  const properties = await readBlobProperties(azure, name, versionId, abortSignal);
  if (properties?.legalHold === true) return { mode: 'legal-hold', until: undefined };
  const { immutabilityPolicyExpiresOn: lockedUntil, immutabilityPolicyMode: mode } = properties ?? {};
  // An expired policy is not a lock.
  if (lockedUntil === undefined || lockedUntil.getTime() <= azure.clock.now()) return undefined;
  return { mode: /^locked$/i.test(mode ?? '') ? 'compliance' : 'governance', until: lockedUntil };
}

async function verifyLockEnforcement(
  azure: AzblobConnection,
  signal: AbortSignal | undefined,
): Promise<LockReport> {
  const containerProperties = await azure.request(
    'read the immutability settings of the container',
    signal,
    0,
    async (abortSignal) =>
      azure.container.getProperties({ abortSignal }).catch((error: unknown) => {
        // Tolerate HTTP 403, because a SAS token for a container is not allowed to read the container's own properties.
        if (getHttpStatus(error) === 403) return undefined;
        throw error;
      }),
  );
  const isImmutabilityEnabled = containerProperties?.isImmutableStorageWithVersioningEnabled;
  // The default policy of a container is only available through Azure's management API.
  const reportedSettings = {
    enabled: isImmutabilityEnabled,
    byDefault: undefined,
    versioned: isImmutabilityEnabled,
  };
  if (isImmutabilityEnabled === false && containerProperties?.hasImmutabilityPolicy === true) {
    const untestableReason =
      'the container has a container-level immutability policy, so a test blob might be impossible to delete';
    return buildLockReport(
      { ...reportedSettings, enabled: true },
      { enforced: undefined, reason: untestableReason },
    );
  }
  if (isImmutabilityEnabled === false) return buildLockReport(reportedSettings, NOT_LOCKABLE);
  return azure.request('test the lock', signal, 0, async (abortSignal) =>
    buildLockReport(
      reportedSettings,
      await probeLockEnforcement(azure.clock, createLockProbe(azure, abortSignal), abortSignal),
    ),
  );
}

const NOT_LOCKABLE: LockTestResult = {
  enforced: false,
  reason: 'the container has no version-level immutability',
  isLockable: false,
};

function createLockProbe(azure: AzblobConnection, abortSignal: AbortSignal): LockProbe {
  const name = newProbeObjectName();
  let currentVersionId: string | undefined;
  /** Returns false if Azure refuses the deletion. */
  const tryDeleteVersion = async (versionId: string | undefined): Promise<boolean> => {
    try {
      await getBlobClient(azure, name, versionId).delete({ abortSignal });
      return true;
    } catch (error) {
      if (getHttpStatus(error) === 404) return true;
      if ([403, 409].includes(getHttpStatus(error) ?? 0)) return false;
      throw error;
    }
  };
  return {
    async put(text, until) {
      const { versionId } = await azure.container
        .getBlockBlobClient(azure.address.prefix + name)
        .upload(Buffer.from(text), text.length, {
          abortSignal,
          immutabilityPolicy: { expiriesOn: until, policyMode: 'Unlocked' },
        });
      return (currentVersionId = versionId);
    },
    exists: async (versionId) =>
      (await readBlobProperties(azure, name, versionId, abortSignal)) !== undefined,
    // Only previous versions can be deleted by version id. Deleting the blob first turns the current version
    // into a previous one.
    tryDeleteVersion: async (versionId) =>
      (versionId !== currentVersionId || (await tryDeleteVersion(undefined))) && tryDeleteVersion(versionId),
    interpretPutError(error) {
      if ([400, 409].includes(getHttpStatus(error) ?? 0)) return NOT_LOCKABLE;
      if (getHttpStatus(error) !== 403) return undefined;
      return {
        enforced: undefined,
        reason: `these credentials may not lock or overwrite blobs (${getErrorCode(error)})`,
      };
    },
  };
}
