/* What another machine needs to use an S3 store: a complete address, credentials and a policy. */
import { buildCanonicalAddress, parseQuery } from '../addresses.ts';
import { type S3Credentials } from '../storage.ts';
import { readAwsProfile } from './aws-profile.ts';
import { parseS3Address } from './s3-address.ts';
import { connectS3, findCaFile } from './s3-connection.ts';

export interface S3Access {
  /** The address with the settings that this machine takes from its environment and its profile. */
  readonly address: string;
  /** Undefined if this machine's credentials expire. */
  readonly credentials: S3Credentials | undefined;
}

/** Call this after a request has succeeded, because it throws the SDK's own errors for missing settings. */
export async function resolveS3AddressAndKeys(url: string): Promise<S3Access> {
  const address = parseS3Address(url);
  const profile = await readAwsProfile(address);
  const s3 = connectS3(address, undefined, undefined, profile);
  try {
    const { accessKeyId, secretAccessKey, sessionToken, expiration } = await s3.client.config.credentials();
    const endpoint = address.endpoint ?? profile.endpoint;
    const region = await s3.client.config.region();
    // For a server other than AWS, omit the region us-east-1, because it is only a guess that the server may correct.
    const isRegionGuessed = endpoint !== undefined && region === 'us-east-1';
    const queryParameters = {
      region: isRegionGuessed ? undefined : region,
      endpoint,
      'path-style': profile.isPathStyle ? 'true' : undefined,
      'ca-file': findCaFile(address, profile)?.file,
      ...Object.fromEntries(parseQuery(new URL(address.url))),
      profile: undefined,
    };
    const areCredentialsTemporary = Boolean(sessionToken) || expiration !== undefined;
    return {
      address: parseS3Address(buildCanonicalAddress(address.url.replace(/\?.*/, ''), queryParameters)).url,
      credentials: areCredentialsTemporary ? undefined : { accessKeyId, secretAccessKey },
    };
  } finally {
    s3.close();
  }
}

export function formatCredentialsFile({ accessKeyId, secretAccessKey }: S3Credentials): string {
  return `[default]\naws_access_key_id = ${accessKeyId}\naws_secret_access_key = ${secretAccessKey}\n`;
}

/** @returns undefined if the default profile has no access key, for example because it runs a `credential_process` */
export function parseCredentialsFile(text: string): S3Credentials | undefined {
  const defaultProfileText = text.split(/^\s*(?=\[)/m).find((each) => each.startsWith('[default]')) ?? '';
  const readDefaultProfileValue = (name: string): string | undefined =>
    new RegExp(`^[ \\t]*${name}[ \\t]*=[ \\t]*(\\S+)`, 'm').exec(defaultProfileText)?.[1];
  const accessKeyId = readDefaultProfileValue('aws_access_key_id');
  const secretAccessKey = readDefaultProfileValue('aws_secret_access_key');
  if (accessKeyId === undefined || secretAccessKey === undefined) return undefined;
  const sessionToken = readDefaultProfileValue('aws_session_token');
  return { accessKeyId, secretAccessKey, ...(sessionToken !== undefined && { sessionToken }) };
}

export interface S3Policy {
  readonly Version: string;
  readonly Statement: readonly {
    readonly Effect: string;
    readonly Action: readonly string[];
    readonly Resource: string;
  }[];
}

/** The IAM policy for backups, monitoring and checks. It never allows bypassing a lock or changing the bucket. */
export function buildS3Policy(
  url: string,
  { locks: allowsLocking, deletes: allowsDeleting }: { readonly locks: boolean; readonly deletes: boolean },
): S3Policy {
  const { bucket, prefix, encryption } = parseS3Address(url);
  const buildAllowStatement = (
    resource: string,
    actions: readonly string[],
  ): S3Policy['Statement'][number] => ({
    Effect: 'Allow',
    Action: actions,
    Resource: resource,
  });
  const kmsKeyArnOrWildcard = encryption?.kmsKey?.startsWith('arn:') === true ? encryption.kmsKey : '*';
  return {
    Version: '2012-10-17',
    Statement: [
      buildAllowStatement(`arn:aws:s3:::${bucket}`, [
        's3:ListBucket',
        's3:ListBucketVersions',
        's3:GetBucketVersioning',
        's3:GetBucketObjectLockConfiguration',
        's3:GetLifecycleConfiguration',
      ]),
      buildAllowStatement(`arn:aws:s3:::${bucket}/${prefix}*`, [
        's3:GetObject',
        's3:GetObjectVersion',
        's3:PutObject',
        ...(allowsLocking ? ['s3:GetObjectRetention', 's3:GetObjectLegalHold', 's3:PutObjectRetention'] : []),
        ...(allowsDeleting ? ['s3:DeleteObject', 's3:DeleteObjectVersion'] : []),
      ]),
      ...(encryption?.algorithm.startsWith('aws:kms') === true
        ? [buildAllowStatement(kmsKeyArnOrWildcard, ['kms:GenerateDataKey', 'kms:Decrypt'])]
        : []),
    ],
  };
}
