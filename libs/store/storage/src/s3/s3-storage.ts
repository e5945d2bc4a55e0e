import { randomBytes } from 'node:crypto';
import { ListObjectsV2Command } from '@aws-sdk/client-s3';
import { readServerTime } from '../http/request-limits.ts';
import { assertObjectName, assertPrefix } from '../object-name.ts';
import { type OpenOptions, type Storage } from '../storage.ts';
import { withCloseGuard } from '../storage-wrappers.ts';
import { createDeletionBatcher } from './batch-deletions.ts';
import { createColdStorageAccess } from './cold-objects.ts';
import { deleteObjectAndAllVersions } from './delete-object.ts';
import { createLifecycleRuleReader } from './lifecycle-rules.ts';
import { listFolders, listObjects } from './list-objects.ts';
import { readAwsProfile } from './aws-profile.ts';
import { createObjectLock } from './object-lock.ts';
import { createObjectVersions } from './object-versions.ts';
import { getObject, statObject } from './objects.ts';
import { verifyServerCompatibility } from './probe-server.ts';
import { putObject, type ServerTraits } from './put-object.ts';
import { parseS3Address } from './s3-address.ts';
import { connectS3, type S3Connection } from './s3-connection.ts';

/**
 * Opens a prefix in a bucket. With `create`, it tests the server if the prefix is empty. Otherwise it makes no request,
 * so a missing bucket is reported by the first operation.
 */
export async function openS3(
  url: string,
  { s3Credentials, create: shouldCreate }: OpenOptions,
): Promise<Storage> {
  const address = parseS3Address(url);
  const s3 = connectS3(address, undefined, s3Credentials, await readAwsProfile(address));
  try {
    if (shouldCreate === true && (await listObjects(s3, '', {}).next()).done === true) {
      // Listings skip names that begin with a dot, so objects that cannot be deleted do not disturb the store.
      const probePrefix = `${address.prefix}.init-probe-${randomBytes(8).toString('hex')}/`;
      const smallPageLimits = { ...s3.limits, namesPerPage: 3 };
      await verifyServerCompatibility(
        createS3Storage({
          ...s3,
          limits: smallPageLimits,
          address: { ...address, prefix: probePrefix, lock: undefined },
        }),
        address.url,
      );
    }
  } catch (error) {
    s3.close();
    throw error;
  }
  return createS3Storage(s3);
}

/** Creates a storage that keeps its objects under a prefix of a bucket. */
export function createS3Storage(s3: S3Connection): Storage {
  const detectedServerTraits: ServerTraits = { putsIfAbsent: undefined, keepsVersions: undefined };
  const tryDeleteInBatch = createDeletionBatcher(s3);
  return withCloseGuard({
    url: s3.address.url,
    capabilities: {
      durableFolders: true,
      get exclusivePut() {
        return detectedServerTraits.putsIfAbsent !== false;
      },
      readOnlyObjects: false,
    },
    server: s3.server,
    cold: createColdStorageAccess(s3),
    lock: createObjectLock(s3),
    versions: createObjectVersions(s3),
    lifecycle: createLifecycleRuleReader(s3),

    async put(name, parts, { signal } = {}) {
      assertObjectName(name);
      return putObject(s3, detectedServerTraits, name, parts instanceof Uint8Array ? [parts] : parts, signal);
    },

    async get(name, range, options = {}) {
      assertObjectName(name);
      return getObject(s3, name, range, options);
    },

    async stat(name, { signal } = {}) {
      assertObjectName(name);
      return statObject(s3, name, signal);
    },

    async *list(prefix, options = {}) {
      assertPrefix(prefix);
      yield* listObjects(s3, prefix, options);
    },

    async folders(prefix, { signal } = {}) {
      assertPrefix(prefix);
      return listFolders(s3, prefix, signal);
    },

    async delete(name, { signal, onlyVersion } = {}) {
      assertObjectName(name);
      const key = s3.address.prefix + name;
      if (onlyVersion !== undefined && (await tryDeleteInBatch({ key, version: onlyVersion, signal })))
        return;
      await deleteObjectAndAllVersions(s3, detectedServerTraits, name, signal, onlyVersion);
    },

    now: () =>
      readServerTime(s3.clock, () =>
        s3.request('ask the server for the time', undefined, 0, (abortSignal) =>
          s3.client.send(
            new ListObjectsV2Command({ Bucket: s3.address.bucket, Prefix: s3.address.prefix, MaxKeys: 1 }),
            {
              abortSignal,
            },
          ),
        ),
      ),

    close() {
      s3.close();
      return Promise.resolve();
    },
  });
}
