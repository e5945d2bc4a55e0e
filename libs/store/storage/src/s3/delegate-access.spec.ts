import { readFileSync } from 'node:fs';
import {
  buildS3Policy,
  formatCredentialsFile,
  parseCredentialsFile,
  toCredentialsFile,
} from './delegate-access.ts';

describe('a credentials file', () => {
  const credentials = { accessKeyId: 'id', secretAccessKey: 'a/b+c=' };

  it('yields the key of its default profile', () => {
    const text = `[other]\naws_access_key_id = x\naws_secret_access_key = y\n\n${formatCredentialsFile(credentials)}`;
    expect(parseCredentialsFile(text.replaceAll('\n', '\r\n'))).toEqual(credentials);
  });

  it.each([
    [
      'a named profile',
      '[default]\nregion = x\n[profile hosts]\naws_access_key_id=id # ours\naws_secret_access_key=a/b+c=',
    ],
    [
      'several profiles',
      `[admin]\naws_access_key_id=x\naws_secret_access_key=y\n${formatCredentialsFile(credentials)}`,
    ],
    ['no-break spaces', 'aws_access_key_id\u00a0=\u00a0id\u200b\naws_secret_access_key = a/b+c=\u00a0'],
    ["the console's CSV", '\ufeffAccess key ID,Secret access key\r\nid,a/b+c=\r\n'],
    ["a spreadsheet's CSV", 'User name;Password;Access key ID;Secret access key\nhosts;;"id";"a/b+c="'],
    ['a CSV with empty rows', ',\r\nAccess key ID,Secret access key\r\n,\r\nid,a/b+c=\r\n,\r\n"",""\r\n'],
    ['a CSV with empty rows and columns', 'Access key ID;Secret access key;;\nid;a/b+c=;;\n; ;;\n'],
    ['variables', `export AWS_ACCESS_KEY_ID="id"\r\nexport AWS_SECRET_ACCESS_KEY='a/b+c='`],
    ['variables in one line', 'export AWS_ACCESS_KEY_ID=id AWS_SECRET_ACCESS_KEY=a/b+c='],
    ["MinIO's JSON", '{"url":"x","accessKey":"id","secretKey":"a/b+c="}'],
    ["the AWS CLI's JSON", '{\n"AccessKey": {\n"AccessKeyId": "id",\n"SecretAccessKey": "a/b+c="}}'],
  ])('is made from %s, with only one key', (_, text) => {
    expect(toCredentialsFile(text, 'aws')).toBe(formatCredentialsFile(credentials));
  });

  it.each([
    ['# nothing yet', 'names neither'],
    ['Access key ID,Secret access key\n', 'names neither'],
    [',\n,\n', 'names neither'],
    ['Access key ID,Secret access key\nid,\n,\n', 'secret access key is empty'],
    ['[default]\naws_access_key_id = id', 'secret access key is missing'],
    ['AWS_ACCESS_KEY_ID=\nAWS_SECRET_ACCESS_KEY=x', 'access key ID is empty'],
    ['AWS_ACCESS_KEY_ID=“id”\nAWS_SECRET_ACCESS_KEY=x', 'typographic quote'],
    ['[a]\naws_access_key_id=x\n[b]\naws_access_key_id=y', 'several (a and b)'],
    ['[a]\ncredential_process = fetch-key', 'only under [default]'],
  ])('is not made from %j', (text, cause) => {
    expect(() => toCredentialsFile(text, 'aws')).toThrow(cause);
  });

  it.each(['', '[default]\ncredential_process = fetch-key\n'])('yields no key if it is %j', (text) => {
    expect(parseCredentialsFile(text)).toBeUndefined();
    expect(toCredentialsFile(text, 'aws')).toBe(text);
  });
});

it.each([
  ['region=eu-west-1', true, ['s3:DeleteObjectVersion']],
  ['region=eu-west-1', false, ['s3:DeleteObject', 's3:DeleteObjectVersion']],
  ['endpoint=https://minio.example.net', true, ['s3:DeleteObject', 's3:DeleteObjectVersion']],
])(
  "the policy for %s with locks: %s covers only the store's prefix, and allows deleting only on request",
  (query, locks, actions) => {
    const listStatements = (deletes: boolean) =>
      buildS3Policy(`s3://backups/prod?${query}`, { locks, deletes }).Statement.slice(1);
    const listDeleteActions = (deletes: boolean) =>
      listStatements(deletes).flatMap(({ Action }) => Action.filter((action) => action.includes('Delete')));
    for (const resource of listStatements(true).flatMap(({ Resource }) => Resource))
      expect(resource).toMatch(/^arn:aws:s3:::backups\/prod\//);
    expect([listDeleteActions(true), listDeleteActions(false)]).toEqual([actions, []]);
  },
);

it.each([
  ['region=eu-west-1', 'aws', undefined],
  ['region=cn-north-1&sse=aws:kms&kms-key=1234', 'aws-cn', 'arn:aws-cn:kms:cn-north-1:*:key/1234'],
  ['region=us-gov-west-1&sse=aws:kms&kms-key=alias/etcd', 'aws-us-gov', '*'],
  ['region=us-gov-west-1&endpoint=https://s3-fips.us-gov-west-1.amazonaws.com', 'aws-us-gov', undefined],
  ['region=cn-north-1&endpoint=https://minio.example.net', 'aws', undefined],
])('the policy for %s has the partition %s and the KMS key %s', (query, partition, key) => {
  const { Statement } = buildS3Policy(`s3://backups/prod?${query}`, { locks: true, deletes: true });
  const kms = Statement.find(({ Action }) => Action.includes('kms:Decrypt'));
  expect([Statement[0]!.Resource, kms?.Resource]).toEqual([`arn:${partition}:s3:::backups`, key]);
});

it("the manual's policy is the generated one", () => {
  const page = readFileSync(new URL('../../../../../docs/stores/s3.md', import.meta.url), 'utf8');
  expect(JSON.parse(/```json\n([^`]*)```/.exec(page)![1]!)).toEqual(
    buildS3Policy(/--print-policy --store '(.*)'/.exec(page)![1]!, { locks: true, deletes: true }),
  );
});
