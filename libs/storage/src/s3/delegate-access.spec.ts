import { buildS3Policy, formatCredentialsFile, parseCredentialsFile } from './delegate-access.ts';

describe('a credentials file', () => {
  const credentials = { accessKeyId: 'id', secretAccessKey: 'a/b+c=' };

  it('yields the key of its default profile', () => {
    const text = `[other]\naws_access_key_id = x\naws_secret_access_key = y\n\n${formatCredentialsFile(credentials)}`;
    expect(parseCredentialsFile(text.replaceAll('\n', '\r\n'))).toEqual(credentials);
  });

  it.each(['', '[default]\ncredential_process = fetch-key\n'])('yields no key if it is %j', (text) => {
    expect(parseCredentialsFile(text)).toBeUndefined();
  });
});

it("a policy covers only the store's prefix, and allows deleting only on request", () => {
  const findObjectStatement = (deletes: boolean) =>
    buildS3Policy('s3://backups/prod', { locks: true, deletes }).Statement[1]!;
  expect(findObjectStatement(true).Resource).toBe('arn:aws:s3:::backups/prod/*');
  expect(
    findObjectStatement(true).Action.filter((action) => !findObjectStatement(false).Action.includes(action)),
  ).toEqual(['s3:DeleteObject', 's3:DeleteObjectVersion']);
});
