import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo } from 'node:net';
import { buildS3Policy, readBucketFacts } from './access-policy.ts';

const KEY = 'arn:aws-us-gov:kms:us-gov-west-1:111122223333:key/1234';
const { env } = process;
// The server names the bucket's default key, and denies every other request.
const server = createServer((request, response) => {
  const rule = `<ApplyServerSideEncryptionByDefault><SSEAlgorithm>aws:kms</SSEAlgorithm><KMSMasterKeyID>${KEY}</KMSMasterKeyID></ApplyServerSideEncryptionByDefault>`;
  if (request.url!.includes('?encryption'))
    response.end(
      `<ServerSideEncryptionConfiguration><Rule>${rule}</Rule></ServerSideEncryptionConfiguration>`,
    );
  else response.writeHead(403).end('<Error><Code>AccessDenied</Code></Error>');
});

beforeAll(async () => {
  process.env = {
    AWS_ACCESS_KEY_ID: 'id',
    AWS_SECRET_ACCESS_KEY: 'secret',
    AWS_REGION: 'us-gov-west-1',
    AWS_EC2_METADATA_DISABLED: 'true',
  };
  await once(server.listen(0, '127.0.0.1'), 'listening');
});
afterAll(() => {
  process.env = env;
  server.close();
});

it("a policy names the bucket's default KMS key, in the partition of the environment's region", async () => {
  const { port } = server.address() as AddressInfo;
  const facts = await readBucketFacts(
    `s3://backups/prod?endpoint=http://127.0.0.1:${port}`,
    new AbortController().signal,
  );
  expect(facts).toMatchObject({ hasObjectLock: { answer: 'unknown' }, usesCustomerKey: { answer: 'yes' } });
  const policy = buildS3Policy(
    's3://backups/prod',
    { locks: true, deletes: true },
    { ...facts, endpoint: undefined },
  );
  expect([...new Set(policy.Statement.flatMap(({ Resource }) => Resource))]).toEqual([
    'arn:aws-us-gov:s3:::backups',
    'arn:aws-us-gov:s3:::backups/prod/*',
    'arn:aws-us-gov:s3:::backups/prod/.lock-probe-*',
    'arn:aws-us-gov:s3:::backups/prod/clusters/*/forgotten/*',
    KEY,
  ]);
});
