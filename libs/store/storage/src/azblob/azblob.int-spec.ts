import { AzuriteServer, describeWith, requireAzurite } from '@etcd-kloset/testing';
import { defineConformanceSuite } from '../conformance.ts';
import { withRetry } from '../storage-wrappers.ts';
import { openWithEnvironment } from './testing/open-with-environment.ts';

await describeWith(requireAzurite(), 'on Azurite,', (program) => {
  let server: AzuriteServer;
  let places = 0;

  beforeAll(async () => (server = await AzuriteServer.start(program)));
  afterAll(() => server.stop());

  defineConformanceSuite(
    'a storage in a container',
    async () => {
      const container = `conformance-${places++}`;
      await server.makeContainer(container);
      const url = server.url(container, 'place');
      return {
        address: { url, env: server.credentials },
        open: async () => withRetry(await openWithEnvironment(url, server.credentials, { namesPerPage: 15 })),
        remove: () => Promise.resolve(),
        many: 40,
        crowd: 20,
      };
    },
    { durableFolders: true, exclusivePut: true, readOnlyObjects: false },
    { inOneProcess: true },
  );
});
