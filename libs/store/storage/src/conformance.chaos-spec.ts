import { statSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import path from 'node:path';
import {
  DISK_TMPDIR,
  AzuriteServer,
  describeWith,
  MinioServer,
  requireAzurite,
  requireMinio,
  requireSshd,
  requireVersitygw,
  SshServer,
  VersityServer,
} from '@etcd-kloset/testing';
import { defineConformanceSuite } from './conformance.ts';
import { createLocalTestFolder } from './local/testing/local-test-folder.ts';
import { openStorage } from './open-storage.ts';
import { withRetry } from './storage-wrappers.ts';

/**
 * Runs the conformance suite at full size on every backend, including the checks that kill writer processes.
 * Storages are opened by address, as users open them.
 */
const kills = 10;
let places = 0;

defineConformanceSuite(
  'a folder on this machine',
  async () => ({ ...(await createLocalTestFolder(DISK_TMPDIR)), kills }),
  {
    durableFolders: true,
    exclusivePut: true,
    readOnlyObjects: true,
  },
);

await describeWith(requireSshd(), 'on OpenSSH,', (program) => {
  let server: SshServer;
  beforeAll(async () => (server = await SshServer.start(program)));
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
        remove: () => rm(folder, { recursive: true, force: true, maxRetries: 10 }),
        kills,
      });
    },
    { durableFolders: false, exclusivePut: true, readOnlyObjects: true },
  );
});

for (const { tool, title, start } of [
  {
    tool: requireMinio(),
    title: 'on MinIO',
    start: async (program: string) => {
      const server = await MinioServer.start(program);
      await server.makeBucket('places');
      return server;
    },
  },
  {
    tool: requireVersitygw(),
    title: 'on versitygw',
    start: async (program: string) => {
      const server = await VersityServer.start(program);
      await server.makeBucket('places');
      return server;
    },
  },
  {
    tool: requireAzurite(),
    title: 'on Azurite',
    start: async (program: string) => {
      const server = await AzuriteServer.start(program);
      await server.makeContainer('places');
      return server;
    },
  },
]) {
  await describeWith(tool, title, (program) => {
    let server: AzuriteServer | MinioServer | VersityServer;
    beforeAll(async () => {
      server = await start(program);
      Object.assign(process.env, server.credentials);
    });
    afterAll(() => server.stop());

    defineConformanceSuite(
      'a storage on a server',
      () => {
        const url = server.url('places', `place-${places++}`);
        return Promise.resolve({
          address: { url, env: server.credentials },
          open: async () => withRetry(await openStorage(url)),
          remove: () => Promise.resolve(),
          kills,
        });
      },
      { durableFolders: true, exclusivePut: true, readOnlyObjects: false },
    );
  });
}
