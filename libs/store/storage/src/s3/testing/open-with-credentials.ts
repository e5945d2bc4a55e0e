import { type Storage } from '../../storage.ts';
import { type HttpLimits, LIMITS } from '../../http/request-limits.ts';
import { parseS3Address } from '../s3-address.ts';
import { connectS3, type S3Connection } from '../s3-connection.ts';
import { createS3Storage } from '../s3-storage.ts';

/** S3 credentials, under the names of their environment variables. */
export interface KeyPair {
  readonly AWS_ACCESS_KEY_ID: string;
  readonly AWS_SECRET_ACCESS_KEY: string;
}

const ANYBODY: KeyPair = { AWS_ACCESS_KEY_ID: 'test', AWS_SECRET_ACCESS_KEY: 'test-secret' };

/** Opens a storage with the given credentials and limits. */
export function openWithCredentials(
  url: string,
  keys: KeyPair = ANYBODY,
  limits: Partial<HttpLimits> = {},
): Storage {
  return createS3Storage(connectWithCredentials(url, keys, limits));
}

/** Opens only the connection, for tests that configure a bucket with raw S3 commands. */
export function connectWithCredentials(
  url: string,
  keys: KeyPair = ANYBODY,
  limits: Partial<HttpLimits> = {},
): S3Connection {
  return connectS3(parseS3Address(url), { ...LIMITS, ...limits }, () =>
    Promise.resolve({ accessKeyId: keys.AWS_ACCESS_KEY_ID, secretAccessKey: keys.AWS_SECRET_ACCESS_KEY }),
  );
}
