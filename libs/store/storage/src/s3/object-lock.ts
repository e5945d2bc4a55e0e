import {
  GetObjectRetentionCommand,
  type HeadObjectCommandOutput,
  PutObjectRetentionCommand,
} from '@aws-sdk/client-s3';
import { notFoundError } from '../http/read-object.ts';
import { assertObjectName } from '../object-name.ts';
import { type LockState, type LockTerms, type ObjectLock } from '../storage.ts';
import { StorageError } from '../storage-error.ts';
import { isVersioningUnsupported, listVersions } from './object-versions.ts';
import { headObject } from './objects.ts';
import { LOCK_MODES, parseLockMode } from './s3-address.ts';
import { type S3Connection } from './s3-connection.ts';
import { getHttpStatus } from './s3-error.ts';
import { readLockConfiguration, verifyLockEnforcement } from './verify-lock.ts';

export function createObjectLock(s3: S3Connection): ObjectLock {
  return {
    get requestedTerms() {
      return s3.address.lock;
    },
    requestTerms(terms) {
      s3.address.lock = terms;
    },

    verifyEnforcement: ({ signal } = {}) => verifyLockEnforcement(s3, signal),

    async getLock(name, { signal } = {}) {
      assertObjectName(name);
      return s3.request(`read the lock of ${name}`, signal, 0, (abortSignal) =>
        readVersionLock(s3, s3.address.prefix + name, undefined, abortSignal),
      );
    },

    async extend(name, until, { signal, defaultMode = 'governance', onlyVersion } = {}) {
      assertObjectName(name);
      await extendLockOfAllVersions(
        s3,
        name,
        until,
        s3.address.lock?.mode ?? defaultMode,
        signal,
        onlyVersion,
      );
    },
  };
}

/** A bucket without Object Lock only causes a generic client error, so check the bucket's configuration. */
async function failedForMissingObjectLock(
  s3: S3Connection,
  error: unknown,
  abortSignal: AbortSignal,
): Promise<boolean> {
  const status = getHttpStatus(error) ?? 0;
  return status >= 400 && status < 500 && (await readLockConfiguration(s3, abortSignal)).enabled === false;
}

function noObjectLockError({ address: { bucket } }: S3Connection, cause: unknown): StorageError {
  return new StorageError(
    'storage.denied',
    `Objects in the bucket ${bucket} cannot be locked: it was made without Object Lock.`,
    {
      advice:
        'Create a bucket with Object Lock, create a store there with `init --copy-keys-from`, and copy the snapshots to it.',
      cause,
    },
  );
}

/**
 * Extends the lock of every version. If the object was overwritten, snapshots need an older version, and only
 * its digest would show which. There may be thousands, so the oldest goes first and each gets its own request
 * timeout.
 */
async function extendLockOfAllVersions(
  s3: S3Connection,
  name: string,
  until: Date,
  requestedMode: LockTerms['mode'],
  signal: AbortSignal | undefined,
  onlyVersion: string | undefined,
): Promise<void> {
  const key = s3.address.prefix + name;
  const runLockExtensionRequest = <T>(work: (abortSignal: AbortSignal) => Promise<T>): Promise<T> =>
    s3.request(`extend the lock of ${name}`, signal, 0, work);
  const versionIds =
    onlyVersion !== undefined
      ? [onlyVersion]
      : await runLockExtensionRequest((abortSignal) => listVersionIds(s3, key, abortSignal));
  if (versionIds.length === 0) {
    throw notFoundError(name);
  }
  for (const versionId of versionIds.reverse()) {
    await runLockExtensionRequest((abortSignal) =>
      extendVersionLock(s3, key, versionId, until, requestedMode, abortSignal),
    );
  }
}

async function extendVersionLock(
  s3: S3Connection,
  key: string,
  versionId: string | undefined,
  until: Date,
  requestedMode: LockTerms['mode'],
  abortSignal: AbortSignal,
): Promise<void> {
  try {
    const lock = await readRetention(s3, key, versionId, abortSignal);
    const isLockedLongEnough = lock?.until !== undefined && lock.until >= until;
    // Leave a held version unchanged, because setting a retention date would replace the hold and so end it.
    const hasEventOrUnknownHold = lock?.mode === 'event-hold' || lock?.mode === 'unknown';
    if (!isLockedLongEnough && !hasEventOrUnknownHold)
      await putRetention(s3, key, versionId, chooseLockMode(lock, requestedMode), until, abortSignal);
  } catch (error) {
    throw (await failedForMissingObjectLock(s3, error, abortSignal)) ? noObjectLockError(s3, error) : error;
  }
}

/**
 * Lists the version ids, newest first. If versions cannot be listed, `undefined` stands for the current one.
 */
async function listVersionIds(
  s3: S3Connection,
  key: string,
  abortSignal: AbortSignal,
): Promise<(string | undefined)[]> {
  try {
    const versions = await listVersions(s3, key, abortSignal);
    return versions.flatMap(({ version: versionId, isMarker: isDeleteMarker }) =>
      isDeleteMarker ? [] : [versionId],
    );
  } catch (error) {
    if (isVersioningUnsupported(error) || getHttpStatus(error) === 403) return [undefined];
    throw error;
  }
}

/** Keeps the mode of an existing lock, so that compliance mode is never weakened to governance mode. */
function chooseLockMode(lock: LockState | undefined, requestedMode: LockTerms['mode']): LockTerms['mode'] {
  if (lock?.mode === 'compliance' || lock?.mode === 'governance') return lock.mode;
  return requestedMode;
}

async function putRetention(
  s3: S3Connection,
  key: string,
  versionId: string | undefined,
  mode: LockTerms['mode'],
  until: Date,
  abortSignal: AbortSignal,
): Promise<void> {
  await s3.client.send(
    new PutObjectRetentionCommand({
      Bucket: s3.address.bucket,
      Key: key,
      VersionId: versionId,
      Retention: { Mode: LOCK_MODES[mode], RetainUntilDate: until },
    }),
    { abortSignal },
  );
}

/** Returns the current lock of an object or version, or undefined if it is unlocked or does not exist. */
export async function readVersionLock(
  s3: S3Connection,
  key: string,
  versionId: string | undefined,
  abortSignal: AbortSignal,
): Promise<LockState | undefined> {
  const headResponse = await headObject(s3, key, versionId, abortSignal);
  const legalHoldLockState = holdToLockState('legal-hold', headResponse?.ObjectLockLegalHoldStatus);
  if (legalHoldLockState !== undefined) return legalHoldLockState;
  const lock =
    headResponse && (await readRetentionFromHeadOrServer(s3, key, headResponse, versionId, abortSignal));
  // An expired retention is not a lock.
  return lock?.until !== undefined && lock.until.getTime() <= s3.clock.now() ? undefined : lock;
}

/** Returns the retention of one version, even if it has expired. Legal holds are ignored. */
async function readRetention(
  s3: S3Connection,
  key: string,
  versionId: string | undefined,
  abortSignal: AbortSignal,
): Promise<LockState | undefined> {
  const headResponse = await headObject(s3, key, versionId, abortSignal);
  return headResponse && readRetentionFromHeadOrServer(s3, key, headResponse, versionId, abortSignal);
}

async function readRetentionFromHeadOrServer(
  s3: S3Connection,
  key: string,
  headResponse: HeadObjectCommandOutput,
  versionId: string | undefined,
  abortSignal: AbortSignal,
): Promise<LockState | undefined> {
  const lockStateFromHeaders = toLockState(
    headResponse.ObjectLockEventHold,
    headResponse.ObjectLockMode,
    headResponse.ObjectLockRetainUntilDate,
  );
  if (lockStateFromHeaders !== undefined) return lockStateFromHeaders;
  // HEAD silently omits the lock if the credentials may not see it, so ask explicitly.
  const getRetentionInput = {
    Bucket: s3.address.bucket,
    Key: key,
    VersionId: versionId ?? headResponse.VersionId,
  };
  try {
    const { Retention: retention } = await s3.client.send(new GetObjectRetentionCommand(getRetentionInput), {
      abortSignal,
    });
    return toLockState(retention?.EventHold, retention?.Mode, retention?.RetainUntilDate);
  } catch (error) {
    // The object, the bucket or the server has no locks. A server that does not know this request answers 200
    // with the object.
    const status = getHttpStatus(error) ?? 0;
    if ([200, 400, 404, 405, 501].includes(status)) return undefined;
    throw error;
  }
}

/** Unknown hold states and modes count as a lock, because treating them as unlocked could lose the object. */
function toLockState(eventHold = '', mode = '', until: Date | undefined): LockState | undefined {
  const eventHoldLockState = holdToLockState('event-hold', eventHold);
  if (eventHoldLockState !== undefined) return eventHoldLockState;
  const knownMode = parseLockMode(mode);
  if (mode === '' || (knownMode !== undefined && until === undefined)) return undefined;
  return { mode: knownMode ?? 'unknown', until };
}

function holdToLockState(mode: 'legal-hold' | 'event-hold', state = ''): LockState | undefined {
  if (state === '' || state === 'OFF') return undefined;
  return { mode: state === 'ON' ? mode : 'unknown', until: undefined };
}
