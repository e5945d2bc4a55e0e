import { statSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import path from 'node:path';
import { describeWith, requireSshd, SshServer } from '@etcd-kloset/testing';
import { defineConformanceSuite } from '../conformance.ts';
import { openStorage } from '../open-storage.ts';

/**
 * Names, ranges and listing order are handled by code that is shared with the local backend and tested there.
 */
const SAME_AS_ON_DISK =
  /invalid names|a prefix that|buffers of the caller|lie wholly inside|exceeds maxBytes|of its own|sorts by the bytes|only start like it|after a given name/;

await describeWith(requireSshd(), 'on OpenSSH,', (program) => {
  let server: SshServer;
  let places = 0;
  beforeAll(async () => {
    server = await SshServer.start(program);
  });
  afterAll(() => server.stop());

  defineConformanceSuite(
    'a storage on a server',
    () => {
      const name = `place-${places++}`;
      const folder = server.makeFolder(name);
      const url = server.url(name);
      return Promise.resolve({
        address: { url },
        open: () => openStorage(url),
        readPermissionBits: (object) => Promise.resolve(statSync(path.join(folder, object)).mode),
        // The server may still be writing data from a client that was killed.
        remove: () => rm(folder, { recursive: true, force: true, maxRetries: 10 }),
        // Each client costs several sshd processes.
        clients: 6,
        // OpenSSH lists 100 names per response.
        many: 120,
        crowd: 30,
      });
    },
    { durableFolders: false, exclusivePut: true, readOnlyObjects: true },
    { inOneProcess: true, without: SAME_AS_ON_DISK },
  );
});
