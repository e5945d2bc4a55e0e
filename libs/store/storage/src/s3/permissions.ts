import { type S3Client } from '@aws-sdk/client-s3';
import { isError } from '../http/error-descriptions.ts';

/** The IAM actions whose names differ from those of their SDK commands. */
const ACTIONS: Readonly<Record<string, string>> = {
  HeadObject: 'GetObject',
  ListObjectsV2: 'ListBucket',
  ListObjectVersions: 'ListBucketVersions',
  GetObjectLockConfiguration: 'GetBucketObjectLockConfiguration',
  GetBucketLifecycleConfiguration: 'GetLifecycleConfiguration',
  GetBucketEncryption: 'GetEncryptionConfiguration',
  ListBucketIntelligentTieringConfigurations: 'GetIntelligentTieringConfiguration',
};

const permissionsByError = new WeakMap<Error, string>();

/** Remembers which permissions each failed request needed, because a server's "Access Denied" does not say. */
export function recordPermissionsOfFailedRequests(client: S3Client): void {
  client.middlewareStack.add(
    (next, { commandName = '' }) =>
      async (args) => {
        try {
          return await next(args);
        } catch (error) {
          if (isError(error))
            permissionsByError.set(error, describeRequiredPermissions(commandName, args.input));
          throw error;
        }
      },
    { step: 'deserialize', name: 'klosetPermissions', priority: 'high' },
  );
}

/** Returns the permissions of the request that failed with this error, such as `s3:GetObject`. */
export function findRequiredPermissions(error: Error): string | undefined {
  return permissionsByError.get(error);
}

function describeRequiredPermissions(commandName: string, input: object): string {
  const apiOperationName = commandName.replace(/Command$/, '');
  const iamActionName = ACTIONS[apiOperationName] ?? apiOperationName;
  const { VersionId: version, ObjectLockMode: lockMode } = input as Record<string, unknown>;
  // For a request with a version id, AWS checks only the action that ends in `Version`, whereas MinIO checks the action
  // without that suffix.
  if (version !== undefined && ['GetObject', 'DeleteObject'].includes(iamActionName))
    return `s3:${iamActionName} and s3:${iamActionName}Version`;
  return lockMode === undefined ? `s3:${iamActionName}` : `s3:${iamActionName} and s3:PutObjectRetention`;
}
