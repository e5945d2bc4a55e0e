import { openStorage } from '@etcd-kloset/storage';
import { defineConformanceSuite } from '@etcd-kloset/storage/conformance';
import {
  CephServer,
  describeWith,
  MinioServer,
  RcloneServer,
  requireCeph,
  requireMinio,
  requireRclone,
  requireSeaweedfs,
  requireVersitygw,
  type S3Server,
  SeaweedfsServer,
  VersityServer,
} from '@etcd-kloset/testing';
import { runCommand } from '../e2e/support/command.ts';
import { defineStoreLifeCycle } from '../e2e/support/store-life-cycle.ts';

/**
 * SeaweedFS lists a folder `a/` before a name such as `a-b`, and no names of a store are related in that way. It also
 * needs half a minute when twenty writers race for one name.
 */
const SEAWEEDFS_DEVIATIONS =
  /across folders|sort after a given name|folders directly below|one of (many clients|twenty puts)/;

/** docs/stores/s3.md states these results. */
const SERVERS = [
  { name: 'MinIO', tool: requireMinio, Server: MinioServer },
  { name: 'SeaweedFS', tool: requireSeaweedfs, Server: SeaweedfsServer, without: SEAWEEDFS_DEVIATIONS },
  { name: 'Ceph', tool: requireCeph, Server: CephServer },
  { name: 'versitygw', tool: requireVersitygw, Server: VersityServer },
];

for (const { name, tool, Server, without } of SERVERS) {
  await describeWith(tool(), `on ${name},`, (program) => {
    let server: S3Server;
    let places = 0;
    beforeAll(async () => {
      server = await Server.start(program);
      await server.makeBucket('places');
    }, 300_000);
    afterAll(() => server.stop());

    defineConformanceSuite(
      'a storage',
      () => {
        const url = server.url('places', `place-${places++}`);
        const { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey } = server.credentials;
        return Promise.resolve({
          address: { url, env: server.credentials },
          open: () =>
            openStorage(url, { s3Credentials: () => Promise.resolve({ accessKeyId, secretAccessKey }) }),
          remove: () => Promise.resolve(),
        });
      },
      { durableFolders: true, exclusivePut: true, readOnlyObjects: false },
      without && { without },
    );

    describe('in the life of a store,', () => defineStoreLifeCycle(() => server));
  });
}

await describeWith(requireRclone(), 'on rclone,', (program) => {
  let server: RcloneServer;
  beforeAll(async () => (server = await RcloneServer.start(program)));
  afterAll(() => server.stop());

  it('init refuses the server, whose listings are not sorted', async () => {
    await server.makeBucket('main');
    const words = ['init', server.url('main', 'etcd'), '--generate-identity', `${server.folder}/owner.key`];
    expect(await runCommand(words, server.credentials)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('does not list new objects completely and in order') as string,
    });
  });
});
