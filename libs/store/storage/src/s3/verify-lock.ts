import { createHash } from 'node:crypto';
import {
  DeleteObjectCommand,
  GetBucketVersioningCommand,
  GetObjectLockConfigurationCommand,
  PutObjectCommand,
} from '@aws-sdk/client-s3';
import {
  type LockProbe,
  type LockTestResult,
  buildLockReport,
  newProbeObjectName,
  type ReportedLockSettings,
  probeLockEnforcement,
} from '../http/probe-lock-enforcement.ts';
import { type LockReport } from '../storage.ts';
import { headObject } from './objects.ts';
import { retryTestPutWhenThrottled } from './put-object.ts';
import { parseLockMode } from './s3-address.ts';
import { type S3Connection } from './s3-connection.ts';
import { getHttpStatus } from './s3-error.ts';

const LOCK_REFUSED: LockTestResult = {
  enforced: false,
  reason: 'the server refuses to lock an object',
  isLockable: false,
};

/** Reads the bucket's lock configuration, and tests whether a locked object really cannot be deleted. */
export async function verifyLockEnforcement(
  s3: S3Connection,
  signal: AbortSignal | undefined,
): Promise<LockReport> {
  const reportedSettings = await s3.request(
    'read the Object Lock configuration of the bucket',
    signal,
    0,
    async (abortSignal) => ({
      ...(await readLockConfiguration(s3, abortSignal)),
      versioned: await isVersioned(s3, abortSignal),
    }),
  );
  if (reportedSettings.enabled === false)
    return buildLockReport(reportedSettings, {
      enforced: false,
      reason: 'the bucket was made without Object Lock',
    });
  if (reportedSettings.byDefault?.mode === 'compliance') {
    const { days: defaultRetentionDays } = reportedSettings.byDefault;
    const untestableReason = `the bucket locks in compliance mode by default, so a test object might have to stay for ${defaultRetentionDays} days`;
    return buildLockReport(reportedSettings, { enforced: undefined, reason: untestableReason });
  }
  const result = await s3.request('test the lock', signal, 0, (abortSignal) =>
    probeLockEnforcement(s3.clock, createLockProbe(s3, abortSignal), abortSignal),
  );
  // An upload can be refused for other reasons, so a refusal does not overrule the bucket's own configuration.
  const isInconclusive = result === LOCK_REFUSED && reportedSettings.enabled === true;
  return buildLockReport(
    reportedSettings,
    isInconclusive ? { enforced: undefined, reason: result.reason } : result,
  );
}

function createLockProbe(s3: S3Connection, abortSignal: AbortSignal): LockProbe {
  const probeBucketAndKey = { Bucket: s3.address.bucket, Key: s3.address.prefix + newProbeObjectName() };
  return {
    async put(text, until) {
      const command = new PutObjectCommand({
        ...probeBucketAndKey,
        Body: text,
        ChecksumAlgorithm: 'SHA256',
        ChecksumSHA256: createHash('sha256').update(text).digest('base64'),
        ObjectLockMode: 'GOVERNANCE',
        ObjectLockRetainUntilDate: until,
      });
      const { VersionId: versionId } = await retryTestPutWhenThrottled(
        s3,
        () => s3.client.send(command, { abortSignal }),
        abortSignal,
      );
      return versionId;
    },
    exists: async (versionId) =>
      (await headObject(s3, probeBucketAndKey.Key, versionId, abortSignal)) !== undefined,
    async tryDeleteVersion(versionId) {
      try {
        await s3.client.send(new DeleteObjectCommand({ ...probeBucketAndKey, VersionId: versionId }), {
          abortSignal,
        });
        return true;
      } catch (error) {
        // Servers use different statuses to refuse the deletion of a locked object.
        if ([400, 403, 405, 409].includes(getHttpStatus(error) ?? 0)) return false;
        throw error;
      }
    },
    interpretPutError(error) {
      const status = getHttpStatus(error);
      if (status === 403)
        return {
          enforced: undefined,
          reason: 'these credentials may not lock objects (s3:PutObjectRetention)',
        };
      if (status === 400 || status === 501) return LOCK_REFUSED;
      return undefined;
    },
  };
}

/**
 * Reads the bucket's Object Lock configuration. The fields are undefined if the credentials may not read it.
 */
export async function readLockConfiguration(
  s3: S3Connection,
  abortSignal: AbortSignal,
): Promise<Pick<ReportedLockSettings, 'enabled' | 'byDefault'>> {
  try {
    const { ObjectLockConfiguration: lockConfiguration } = await s3.client.send(
      new GetObjectLockConfigurationCommand({ Bucket: s3.address.bucket }),
      { abortSignal },
    );
    const {
      Mode: mode,
      DefaultEventHold: eventHoldPeriod,
      ...retention
    } = lockConfiguration?.Rule?.DefaultRetention ?? {};
    // For an event hold, the period is how long objects stay locked after the hold is released.
    const { Days: days, Years: years } = eventHoldPeriod ?? retention;
    const knownMode = parseLockMode(mode);
    return {
      enabled: lockConfiguration?.ObjectLockEnabled === 'Enabled',
      byDefault: knownMode && { mode: knownMode, days: days ?? (years ?? 0) * 365 },
    };
  } catch (error) {
    if (getHttpStatus(error) === 403) return { enabled: undefined, byDefault: undefined };
    if ((error as Error).name === 'NoSuchBucket') throw error;
    // 404 means a bucket without Object Lock. The other statuses come from servers that do not support it.
    if (![400, 404, 405, 501].includes(getHttpStatus(error) ?? 0)) throw error;
    return { enabled: false, byDefault: undefined };
  }
}

async function isVersioned(s3: S3Connection, abortSignal: AbortSignal): Promise<boolean | undefined> {
  try {
    const { Status: versioningStatus } = await s3.client.send(
      new GetBucketVersioningCommand({ Bucket: s3.address.bucket }),
      { abortSignal },
    );
    return versioningStatus === 'Enabled';
  } catch (error) {
    if (getHttpStatus(error) === 403) return undefined;
    if ([405, 501].includes(getHttpStatus(error) ?? 0)) return false;
    throw error;
  }
}
