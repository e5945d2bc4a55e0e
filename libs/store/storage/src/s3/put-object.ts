import { createHash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  PutObjectCommand,
  type PutObjectCommandInput,
  type PutObjectCommandOutput,
} from '@aws-sdk/client-s3';
import { unlessAborted } from '@etcd-kloset/timing';
import { isStorageError } from '../storage-error.ts';
import { headObject } from './objects.ts';
import { LOCK_MODES } from './s3-address.ts';
import { type S3Connection } from './s3-connection.ts';
import { mayBeHeaderRejection, getHttpStatus } from './s3-error.ts';
import { computeFirstLockEnd, LOCK_MARGIN_MS } from '../lock-period.ts';

/** Properties of a server and bucket that are detected during use. Each is undefined until then. */
export interface ServerTraits {
  /** Whether the server honours `If-None-Match: *`. Not all S3-compatible servers do. */
  putsIfAbsent: boolean | undefined;
  /** The running test of `putsIfAbsent`. */
  probe?: Promise<void> | undefined;
  /** Whether the bucket has versioning enabled. */
  keepsVersions: boolean | undefined;
}

/** Only objects up to this size are uploaded twice to test If-None-Match. */
const MAX_PROBE_BYTES = 64 * 1024;

/**
 * Uploads an object unless the name is taken.
 *
 * A server that ignores If-None-Match would silently overwrite. So the first small object is uploaded twice
 * with the same bytes. If the server accepts both, later puts check with HEAD first. That check can race with
 * another writer, so `exclusivePut` becomes false.
 */
export async function putObject(
  s3: S3Connection,
  traits: ServerTraits,
  name: string,
  parts: readonly Uint8Array[],
  signal: AbortSignal | undefined,
): Promise<'created' | 'exists'> {
  const body = parts.length === 1 ? parts[0]! : Buffer.concat(parts);
  const putInput = buildPutInput(s3, name, body);
  const putIfAbsent = (signal: AbortSignal | undefined): Promise<'created' | 'exists' | 'not-heeded'> =>
    s3.request(`put ${name}`, signal, body.length, (abortSignal) =>
      sendConditionalPut(s3, traits, putInput, abortSignal),
    );
  let wasIfNoneMatchUnsupported = false;
  if (traits.putsIfAbsent !== false) {
    const outcome = await putIfAbsent(signal);
    if (outcome === 'exists') traits.putsIfAbsent = true;
    if (outcome === 'created' && traits.putsIfAbsent === undefined && body.length <= MAX_PROBE_BYTES) {
      // Concurrent puts share one test, so no caller's signal may abort it. If the test fails, the object is
      // still stored and the next put repeats the test.
      traits.probe ??= retryTestPutWhenThrottled(s3, () => putIfAbsent(undefined))
        .then(
          (secondOutcome) => void (traits.putsIfAbsent = secondOutcome === 'exists'),
          () => undefined,
        )
        .finally(() => (traits.probe = undefined));
      await unlessAborted(traits.probe, signal);
    }
    if (outcome === 'created') return outcome;
    // Do not trust "exists" yet: some servers also fail the condition on a delete marker, and the object
    // would be silently lost. The HEAD request below decides.
    if (outcome === 'not-heeded') wasIfNoneMatchUnsupported = true;
  }
  return s3.request(`put ${name}`, signal, body.length, async (abortSignal) => {
    if ((await headObject(s3, s3.address.prefix + name, undefined, abortSignal)) !== undefined)
      return 'exists';
    await sendPut(s3, putInput, abortSignal);
    // The put succeeded once If-None-Match was omitted, so the server does not support that header.
    if (wasIfNoneMatchUnsupported) traits.putsIfAbsent = false;
    return 'created';
  });
}

async function sendConditionalPut(
  s3: S3Connection,
  traits: ServerTraits,
  input: PutObjectCommandInput,
  abortSignal: AbortSignal,
): Promise<'created' | 'exists' | 'not-heeded'> {
  try {
    const { VersionId: version } = await sendPut(s3, { ...input, IfNoneMatch: '*' }, abortSignal);
    traits.keepsVersions ??= version !== undefined;
    return 'created';
  } catch (error) {
    if (getHttpStatus(error) === 412) return 'exists';
    // Blame the error on If-None-Match only if the server is not already known to support that header.
    if (traits.putsIfAbsent !== true && mayBeHeaderRejection(error)) return 'not-heeded';
    throw error;
  }
}

export async function putNewVersion(
  s3: S3Connection,
  name: string,
  body: Uint8Array,
  signal: AbortSignal | undefined,
): Promise<void> {
  await s3.request(`put ${name}`, signal, body.length, (abortSignal) =>
    sendPut(s3, buildPutInput(s3, name, body), abortSignal),
  );
}

/**
 * A bucket policy may limit locks to the period in the address. Backups then continue without the margin, and lock
 * extension reports the refusal.
 */
async function sendPut(
  s3: S3Connection,
  input: PutObjectCommandInput,
  abortSignal: AbortSignal,
): Promise<PutObjectCommandOutput> {
  try {
    return await s3.client.send(new PutObjectCommand(input), { abortSignal });
  } catch (error) {
    if (input.ObjectLockRetainUntilDate === undefined || (error as Error).name !== 'AccessDenied')
      throw error;
    const ObjectLockRetainUntilDate = new Date(+input.ObjectLockRetainUntilDate - LOCK_MARGIN_MS);
    return s3.client.send(new PutObjectCommand({ ...input, ObjectLockRetainUntilDate }), { abortSignal });
  }
}

function buildPutInput(s3: S3Connection, name: string, body: Uint8Array): PutObjectCommandInput {
  const { encryption, chunkClass, lock } = s3.address;
  return {
    Bucket: s3.address.bucket,
    Key: s3.address.prefix + name,
    Body: body,
    ContentType: 'application/octet-stream',
    // Object Lock requires the algorithm header. Other buckets need only the checksum itself.
    ChecksumAlgorithm: 'SHA256',
    ChecksumSHA256: createHash('sha256').update(body).digest('base64'),
    ...(encryption && {
      ServerSideEncryption: encryption.algorithm as never,
      SSEKMSKeyId: encryption.kmsKey,
    }),
    ...(chunkClass !== undefined && name.includes('/chunks/') && { StorageClass: chunkClass as never }),
    ...(lock && {
      ObjectLockMode: LOCK_MODES[lock.mode],
      ObjectLockRetainUntilDate: computeFirstLockEnd(lock, s3.clock.now()),
    }),
  };
}

const MAX_ATTEMPTS = 3;

/**
 * Repeats a put to a name that was just written, which only feature tests do. Some servers allow one write
 * per second to a name and answer 429, so this waits and retries.
 */
export async function retryTestPutWhenThrottled<T>(
  { limits }: Pick<S3Connection, 'limits'>,
  put: () => Promise<T>,
  signal?: AbortSignal,
): Promise<T> {
  for (let attempts = 1; ; attempts += 1) {
    try {
      return await put();
    } catch (error) {
      if (attempts === MAX_ATTEMPTS || !isThrottled(error)) throw error;
      await sleep(limits.sameNameMs, undefined, { signal });
    }
  }
}

function isThrottled(error: unknown): boolean {
  return isStorageError(error)
    ? error.code === 'storage.throttled'
    : [429, 503].includes(getHttpStatus(error) ?? 0);
}
