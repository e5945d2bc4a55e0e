import { hash } from 'node:crypto';
import path from 'node:path';
import { buildS3Policy } from '@etcd-kloset/storage/s3-access';
import { encryptForAdminApi, requireMinio, run } from '@etcd-kloset/testing';
import { type Hosts } from './hosts.ts';
import { waitFor } from './wait.ts';

export const S3_CREDENTIALS = { AWS_ACCESS_KEY_ID: 'backups', AWS_SECRET_ACCESS_KEY: 'secret-of-the-bucket' };
const { AWS_ACCESS_KEY_ID: id, AWS_SECRET_ACCESS_KEY: secret } = S3_CREDENTIALS;
export const S3_CREDENTIALS_FILE = `[default]\naws_access_key_id = ${id}\naws_secret_access_key = ${secret}\n`;
export const BUCKET = 'http://10.77.0.1:7070/etcd-backups';

/** Defines the shell function `s3`, which sends a request without a body. curl signs at most one parameter correctly. */
export function defineS3Function(user: string): string {
  return `s3() { curl -sS --aws-sigv4 aws:amz:us-east-1:s3 --user "${user}" -H 'x-amz-content-sha256: ${hash('sha256', '')}' "$@"; }`;
}

/** Starts MinIO on port 7070 of the workstation, with one empty bucket. */
export async function startMinio({ desk, share }: Hosts, bucket: string): Promise<void> {
  await run('install', ['-D', await requireMinio(), path.join(share, 'bin/minio')]);
  const settings = [`ROOT_USER=${id}`, `ROOT_PASSWORD=${secret}`, 'BROWSER=off', 'UPDATE=off', 'CI_CD=on'];
  await desk.sh(`mkdir -p /var/s3/${bucket}
    systemd-run --unit s3 --setenv HOME=/root ${settings.map((each) => `--setenv MINIO_${each}`).join(' ')} \\
      /share/bin/minio server --quiet --address ${desk.address}:7070 /var/s3`);
  await waitFor('MinIO', () => desk.sh('curl -fsS desk:7070/minio/health/cluster'));
}

/** Starts MinIO as "Create a bucket" leaves it: with Object Lock, and with an access key for one store in hosts.json. */
export async function startLockedBucket(hosts: Hosts, prefix: string): Promise<void> {
  await startMinio(hosts, 'unused');
  await hosts.desk.sh(`${defineS3Function(`${id}:${secret}`)}
    s3 -f -X PUT -H 'x-amz-bucket-object-lock-enabled: true' ${BUCKET}`);
  const policy = buildS3Policy(`s3://etcd-backups/${prefix}?endpoint=${new URL(BUCKET).origin}`, {
    locks: true,
    deletes: true,
  });
  const [accessKey, secretKey] = (await addMinioUser(hosts, 'etcd-hosts', JSON.stringify(policy))).map(
    (each) => each.split('=')[1],
  );
  await hosts.desk.sh('umask 077; cat >hosts.json', JSON.stringify({ accessKey, secretKey }));
}

/** Adds a user with an IAM policy. @returns the assignments of its two variables */
export async function addMinioUser({ desk }: Hosts, name: string, policy: string): Promise<string[]> {
  const secretKey = `${name}-secret`;
  const put = (route: string, body: Buffer): Promise<string> =>
    desk.sh(
      `base64 -d | curl -fsS --aws-sigv4 aws:amz:us-east-1:s3 --user ${id}:${secret} -X PUT --data-binary @- \\
        -H 'Content-Type: application/octet-stream' -H 'x-amz-content-sha256: ${hash('sha256', body)}' 'http://${desk.address}:7070/minio/admin/v3/${route}'`,
      body.toString('base64'),
    );
  await put(`add-user?accessKey=${name}`, encryptForAdminApi(secret, { secretKey, status: 'enabled' }));
  await put(`add-canned-policy?name=${name}`, Buffer.from(policy));
  // curl signs the parameters in the given order, so they are sorted.
  await put(`set-user-or-group-policy?isGroup=false&policyName=${name}&userOrGroup=${name}`, Buffer.of());
  return [`AWS_ACCESS_KEY_ID=${name}`, `AWS_SECRET_ACCESS_KEY=${secretKey}`];
}
