import { keys } from '@etcd-kloset/jobs/internal';
import { type ClusterRequest, clusterRequestSchema } from '@etcd-kloset/platform';
import { describeWith, RedisServer, requireRedis } from '@etcd-kloset/testing';
import * as z from 'zod';
import { type ClusterView } from './contract/routes/clusters.ts';
import { call } from './spec-support/call.ts';
import { SIGNED_DEFINITIONS } from './spec-support/signed-definitions.ts';
import { startTestApi, type TestApi } from './spec-support/test-api.ts';
import { makeTestStore, type TestStore } from './spec-support/test-store.ts';

/** Together, the samples give every field a value other than its default. Some values exclude each other. */
const SAMPLES: ClusterRequest[] = [
  {
    name: 'complete',
    store: 'main',
    endpoints: ['https://127.0.0.1:1'],
    onlyEndpoints: true,
    allowedEndpoints: ['127.0.0.1:1'],
    tls: { caFile: 'ca', certFile: 'cert', keyFile: 'key', serverName: 'etcd', insecureSkipVerify: true },
    auth: { user: 'backup', passwordFile: 'password' },
    schedule: { cron: '0 0 1 1 *', timeZone: 'Europe/Berlin', jitterSeconds: 60, paused: true },
    objectiveSeconds: 5400,
    followSeconds: 10,
    labels: { team: 'a' },
    requireProof: true,
    fullEverySeconds: 7200,
    attach: ['pki.yaml'],
    credentialsTag: 'first',
    join: {
      id: '0123456789abcdef0123456789abcdef',
      member: 'cp1',
      etcdClusterId: 'cdf818194e3a8c32',
      digest: 'digest',
      renewAt: '2030-01-01T00:00:00.000Z',
    },
  },
  {
    name: 'source',
    store: 'main',
    endpoints: ['http://127.0.0.1:1'],
    schedule: { cron: '0 0 1 1 *', paused: true },
    proof: 'source',
    suspended: true,
  },
  {
    name: 'joined',
    store: 'main',
    endpoints: ['https://127.0.0.1:1'],
    join: {
      id: '0123456789abcdef0123456789abcdef',
      joinKey: 'fleet',
      keyEpoch: 1,
      servicesKey: 'A'.repeat(43),
      hosts: [{ endpoint: 'https://127.0.0.1:1', key: 'B'.repeat(43) }],
    },
    credentials: { tunnelKey: 'C'.repeat(43) },
    schedule: { cron: '0 0 1 1 *', paused: true },
  },
];

interface JsonSchema {
  readonly default?: unknown;
  readonly properties?: Readonly<Record<string, JsonSchema>>;
}

function listUnsampledFields({ properties = {} }: JsonSchema, samples: readonly unknown[]): string[] {
  return Object.entries(properties).flatMap(([name, field]) => {
    const values = samples
      .map((sample) => (sample as Record<string, unknown>)[name])
      .filter((value) => value !== undefined && JSON.stringify(value) !== JSON.stringify(field.default));
    return values.length === 0 ? [name] : listUnsampledFields(field, values).map((each) => `${name}.${each}`);
  });
}

/** The console has its own compiler settings, so its form is loaded at run time. */
const consoleForm = (await import(
  new URL('../../console/src/cluster-form/form-values.ts', import.meta.url).href
)) as {
  readonly buildInitialValues: (store: string, cluster: ClusterView) => object;
  readonly toDefinition: (values: object, cluster: ClusterView) => object;
};

it('the samples set every field of a cluster', () => {
  // The API never returns the first two, and the registry's tests show that a change keeps them. No request can add the third.
  const schema = clusterRequestSchema.omit({ credentials: true, attachments: true, portForward: true });
  expect(listUnsampledFields(z.toJSONSchema(schema, { io: 'input' }) as JsonSchema, SAMPLES)).toEqual([]);
});

await describeWith(requireRedis(), 'the fields of a cluster', (program) => {
  let redis: RedisServer;
  let store: TestStore;
  let api: TestApi;
  beforeAll(async () => {
    [redis, store] = await Promise.all([RedisServer.start(program), makeTestStore()]);
    api = await startTestApi({ redisUrl: redis.url, stores: { main: store } });
  });
  afterAll(async () => {
    await api.close();
    await redis.stop();
    store.remove();
  });

  const read = async (cluster: string): Promise<ClusterView> =>
    (await call(api, 'readCluster', 200, { params: { cluster } })).body;

  it.each(SAMPLES)('survive a PATCH, a pause and an edit in the console: $name', async (request) => {
    const { credentials: _, ...sample } = request;
    const params = { cluster: sample.name };
    await call(api, 'createCluster', 201, { body: request });
    expect(await read(sample.name)).toMatchObject({ ...sample, version: 1 });

    await call(api, 'patchCluster', 200, { params, body: { labels: { patched: 'yes' } } });
    const patched = { ...sample, labels: { ...sample.labels, patched: 'yes' } };
    expect(await read(sample.name)).toMatchObject({ ...patched, version: 2 });

    await call(api, 'resumeSchedule', 200, { params });
    await call(api, 'pauseSchedule', 200, { params });
    const cluster = await read(sample.name);
    expect(cluster).toMatchObject({ ...patched, version: 4 });

    const values = { ...consoleForm.buildInitialValues('main', cluster), rpo: '3h' };
    await call(api, 'putCluster', 200, { params, body: consoleForm.toDefinition(values, cluster) });
    expect(await read(sample.name)).toMatchObject({ ...patched, objectiveSeconds: 10_800, version: 5 });
  });

  it('are signed as the same bytes as in release 0.6', async () => {
    const { client, prefix } = api.boot.fastRedis;
    const params = { cluster: 'signed' };
    const texts: string[] = [];
    for (const { operation, body } of SIGNED_DEFINITIONS) {
      await call(api, operation, texts.length === 0 ? 201 : 200, { params, body });
      const entry = await client.hget(keys.registry(prefix), 'main/signed');
      texts.push((JSON.parse(entry!) as { sealed: { text: string } }).sealed.text);
    }
    expect(texts).toEqual(SIGNED_DEFINITIONS.map(({ text }) => text));
  });

  it('cannot be written if the server or the configuration file owns them', async () => {
    const params = { cluster: 'owned' };
    const body = { store: 'main', endpoints: ['http://127.0.0.1:1'] };
    await call(api, 'putCluster', 201, { params, body: { ...body, origin: 'configuration', version: 9 } });
    for (const field of [
      { storedSecrets: {} },
      { hostFiles: 'files' },
      { retention: { last: 1 } },
      { secretsFolder: 'green' },
      { auth: { user: 'backup', passwordFile: 'password', passwordEnv: 'HOME' } },
    ]) {
      await call(api, 'putCluster', 422, { params, body: { ...body, ...field } });
      await call(api, 'patchCluster', 422, { params, body: field });
    }
    expect(await read('owned')).toMatchObject({ origin: 'store', version: 1 });
  });

  it('that name files are shown only to administrators', async () => {
    const params = { cluster: 'private' };
    await call(api, 'createCluster', 201, { body: { ...SAMPLES[0], name: params.cluster } });
    const { body } = await call(api, 'readCluster', 200, { params, key: 'viewer' });
    const { tls, auth, attach, credentialsTag } = body;
    expect({ tls, auth, attach, credentialsTag }).toEqual({
      tls: { serverName: 'etcd', insecureSkipVerify: true },
      auth: { user: 'backup' },
    });
  });
});
