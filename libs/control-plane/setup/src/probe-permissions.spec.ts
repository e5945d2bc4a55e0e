import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { type AddressInfo } from 'node:net';
import { makeCertificates, temporaryFolder } from '@etcd-kloset/testing';
import { isCredentialError, requireBackupPermissions } from './probe-permissions.ts';

const folder = temporaryFolder();

it("blames the hosts' policy for a denied request, but not for an untrusted certificate", async () => {
  const certificates = await makeCertificates(folder);
  const identity = {
    cert: readFileSync(certificates.server.cert),
    key: readFileSync(certificates.server.key),
  };
  const server = createServer(identity, (_request, response) =>
    response.writeHead(403).end('<Error><Code>AccessDenied</Code></Error>'),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = `s3://backups/prod?region=us-east-1&endpoint=https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const probe = (caFile: string): Promise<unknown> =>
    requireBackupPermissions(`${address}&ca-file=${caFile}`, {
      extendsLocks: false,
      signal: new AbortController().signal,
      s3Credentials: () => Promise.resolve({ accessKeyId: 'hosts', secretAccessKey: 'secret' }),
    }).catch((error: unknown) => error);
  const [denied, untrusted] = [await probe(certificates.ca), await probe(certificates.stranger.ca)];
  server.close();
  expect(denied).toMatchObject({ advice: expect.stringContaining('Correct their permissions') as string });
  expect(untrusted).toMatchObject({
    message: expect.stringMatching(/^Could not .* certificate is not trusted/) as string,
    advice: expect.stringMatching(/ca-file in the address, and check the endpoint\.$/) as string,
  });
  expect([denied, untrusted].map(isCredentialError)).toEqual([true, false]);
});
