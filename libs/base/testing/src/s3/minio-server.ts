import { createCipheriv, pbkdf2Sync, randomBytes } from 'node:crypto';
import path from 'node:path';
import { reserveFreePorts } from '../free-ports.ts';
import { type S3Keys, S3Server } from './s3-server.ts';

const ADMIN_API = '/minio/admin/v3';

/**
 * The permissions in docs/stores/s3.md that MinIO can deny separately. It treats s3:ListBucketVersions as s3:ListBucket,
 * and s3:GetObjectVersion as s3:GetObject.
 */
export const S3_PERMISSIONS: readonly string[] = [
  's3:ListBucket',
  's3:GetObject',
  's3:PutObject',
  's3:DeleteObject',
  's3:DeleteObjectVersion',
  's3:GetObjectRetention',
  's3:PutObjectRetention',
  's3:GetObjectLegalHold',
  's3:GetBucketObjectLockConfiguration',
  's3:GetBucketVersioning',
  's3:GetLifecycleConfiguration',
];

/** Returns an IAM policy that allows everything on every bucket, except these actions. */
export function buildPolicyAllowingAllExcept(...actions: string[]): object {
  const Resource = 'arn:aws:s3:::*';
  return {
    Version: '2012-10-17',
    Statement: [
      { Effect: 'Allow', Action: 's3:*', Resource },
      { Effect: 'Deny', Action: actions, Resource },
    ],
  };
}

/** MinIO with one drive. It has versioning, Object Lock, users, policies and quotas. */
export class MinioServer extends S3Server {
  /**
   * Starts the server and waits until it responds. `program` is the result of `requireMinio`.
   *
   * @param settings further environment variables of the server
   */
  static async start(program: string, settings: Readonly<Record<string, string>> = {}): Promise<MinioServer> {
    const port = (await reserveFreePorts(1))[0]!;
    const server = new MinioServer('minio', port);
    const env = {
      HOME: server.folder,
      MINIO_ROOT_USER: server.credentials.AWS_ACCESS_KEY_ID,
      MINIO_ROOT_PASSWORD: server.credentials.AWS_SECRET_ACCESS_KEY,
      MINIO_BROWSER: 'off',
      MINIO_UPDATE: 'off',
      // Allows a drive on the root file system, and reserves 256 MiB less memory.
      MINIO_CI_CD: 'on',
      ...settings,
    };
    const args = ['server', '--address', `127.0.0.1:${port}`, path.join(server.folder, 'drive')];
    await server.launch(program, args, `${server.endpoint}/minio/health/cluster`, { env });
    await server.waitUntilReadyOrKill(() => server.isServing());
    return server;
  }

  /** Adds a user and returns the environment variables for it. Without an IAM `policy`, the user may read and write. */
  async addUser(name: string, policy?: object): Promise<S3Keys> {
    const secretKey = `${name}-secret`;
    const encryptedUserRequest = encryptForAdminApi(this.credentials.AWS_SECRET_ACCESS_KEY, {
      secretKey,
      status: 'enabled',
    });
    await this.request('PUT', `${ADMIN_API}/add-user?accessKey=${name}`, encryptedUserRequest);
    if (policy !== undefined)
      await this.request('PUT', `${ADMIN_API}/add-canned-policy?name=${name}`, JSON.stringify(policy));
    const setPolicyQuery = `policyName=${policy === undefined ? 'readwrite' : name}&userOrGroup=${name}&isGroup=false`;
    await this.request('PUT', `${ADMIN_API}/set-user-or-group-policy?${setPolicyQuery}`);
    return { AWS_ACCESS_KEY_ID: name, AWS_SECRET_ACCESS_KEY: secretKey };
  }

  /** Deletes a user, which revokes its credentials. */
  async removeUser(name: string): Promise<void> {
    await this.request('DELETE', `${ADMIN_API}/remove-user?accessKey=${name}`);
  }

  /**
   * Sets a bucket's quota, or removes it with 0. MinIO rejects an upload if its size and the bucket's usage together
   * reach the quota, but it measures the usage only about once a minute.
   */
  async setQuota(bucket: string, bytes: number): Promise<void> {
    const quotaRequestJson = JSON.stringify({ quota: bytes, size: bytes, quotatype: 'hard' });
    await this.request('PUT', `${ADMIN_API}/set-bucket-quota?bucket=${bucket}`, quotaRequestJson);
  }
}

/** The algorithm id of PBKDF2 with AES-256-GCM. */
const PBKDF2_AES_GCM = 2;
const LAST_FRAGMENT = 0x80;

/** Encrypts a request that contains a secret, in the format of MinIO's `madmin.EncryptData`, as a single fragment. */
export function encryptForAdminApi(rootSecret: string, request: object): Buffer<ArrayBuffer> {
  const [salt, nonce] = [randomBytes(32), randomBytes(8)];
  const key = pbkdf2Sync(rootSecret, salt, 8192, 32, 'sha256');
  const encrypt = (sequence: number, text: string, associatedData: Buffer): Buffer => {
    const cipher = createCipheriv('aes-256-gcm', key, Buffer.from([...nonce, sequence, 0, 0, 0]));
    cipher.setAAD(associatedData);
    return Buffer.concat([cipher.update(text), cipher.final(), cipher.getAuthTag()]);
  };
  const fragmentAad = Buffer.from([LAST_FRAGMENT, ...encrypt(0, '', Buffer.alloc(0))]);
  const encryptedRequest = encrypt(1, JSON.stringify(request), fragmentAad);
  return Buffer.concat([salt, Buffer.from([PBKDF2_AES_GCM]), nonce, encryptedRequest]);
}
