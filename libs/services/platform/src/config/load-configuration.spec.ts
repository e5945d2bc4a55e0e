import { availableParallelism } from 'node:os';
import path from 'node:path';
import { buildConfigurationFromObject, loadConfiguration } from './load-configuration.ts';
import { ConfigurationFolder } from './spec-support/configuration-folder.ts';

let folder: ConfigurationFolder;
beforeEach(() => {
  folder = new ConfigurationFolder();
});
afterEach(() => folder.remove());

const MiB = 2 ** 20;

describe('a configuration', () => {
  const STORES = 'stores: { main: { url: /srv/store } }';

  it.each(['1.10', '007', '1e3', '0x1f', 'null'])('keeps the unquoted name %s as it is written', (name) => {
    const { clusters } = folder.load(
      `${STORES}\nclusters: { ${name}: { store: main, labels: { ${name}: x } } }`,
    );
    expect(Object.keys(clusters)).toEqual([name]);
    expect(clusters[name]!.labels).toEqual({ [name]: 'x' });
  });

  it.each([
    ['@hourly', '0 * * * *'],
    ['@daily', '0 0 * * *'],
    ['@weekly', '0 0 * * 0'],
  ])('expands the schedule %s to five fields', (macro, cron) => {
    const cluster = `{ store: main, endpoints: ['h:1'], schedule: { cron: '${macro}' } }`;
    expect(folder.load(`${STORES}\nclusters: { a: ${cluster} }`).clusters['a']!.schedule).toMatchObject({
      cron,
    });
  });

  it('without a file has a default for everything', () => {
    expect(buildConfigurationFromObject({})).toEqual({
      file: undefined,
      isFileEmpty: false,
      unknownVariables: [],
      redis: {
        url: 'redis://127.0.0.1:6379',
        prefix: 'etcd-kloset',
        allowNoPersistence: false,
        tls: undefined,
        source: 'default',
      },
      stores: {},
      clusters: {},
      replication: { lagAfter: 3_600_000 },
      limits: {
        stagingBytes: 256 * MiB,
        stagingBytesPerStore: 256 * MiB,
        stagingBytesPerBackup: 64 * MiB,
        stagingExpiry: 6 * 3_600_000,
        storeOutage: 3_600_000,
        storeGiveUp: 20_000,
        stallTimeout: 60_000,
        drain: 25_000,
        spoolFolder: undefined,
        downloadSpoolBytes: 1024 * MiB,
        cacheFolder: undefined,
        cacheBytes: 512 * MiB,
      },
      workers: {
        snapshot: { concurrency: 2, stores: undefined },
        chunk: { concurrency: availableParallelism() },
        storage: { concurrency: 4, kinds: undefined, stores: undefined, copies: 2 },
        maintenance: { stores: undefined },
        drill: { stores: undefined, etcd: undefined, etcdutl: undefined, probe: undefined },
      },
      api: {
        listen: { host: '127.0.0.1', port: 8080 },
        publicUrl: undefined,
        trustedProxies: 0,
        keys: [],
        joinKeys: [],
        openid: undefined,
        sessionLifetime: 43_200_000,
        rateLimit: { requestsPerMinute: 600, unauthenticatedPerMinute: 30 },
        quotas: { writesPerDay: 5000, clusters: 1000 },
        bodyLimit: 256 * 1024,
        storeScan: 60_000,
        storeListings: 5,
      },
      events: { source: '/etcd-kloset' },
      webhooks: [],
      secrets: { folder: '/etc/etcd-kloset/secrets/clusters' },
      definitions: { signingKeyFile: undefined, publicKeyFile: undefined },
      controller: {
        apiUrl: 'http://127.0.0.1:8080',
        apiKeyFile: undefined,
        kubeconfigFile: undefined,
        namespace: undefined,
        clusters: undefined,
        rules: [],
        discover: [],
        clusterDomain: 'cluster.local',
        bindRoles: [],
        restores: { enabled: false, imagePullSecrets: [], jobMemory: '1Gi' },
      },
      ops: { host: '127.0.0.1', port: 9464, requiredStores: [] },
      log: { level: 'info' },
    });
  });

  it('gives clusters and stores their names, times in seconds, and paths from the folder of the file', () => {
    const config = folder.load(`
stores:
  main: { url: ./backups, writerKeyFile: keys/writer.key }
  cold: { url: s3://bucket/path, identityFile: /keys/me.txt }
  near: { url: 'file:///srv/etcd' }
clusters:
  prod:
    store: main
    endpoints: ['https://10.0.0.1:2379']
    tls: { caFile: ca.crt }
    auth: { user: backup, passwordFile: password }
    schedule: { cron: '17 * * * *', jitter: 5m }
    rpo: 26h
    follow: 1m
    attach: [pki]
`);
    const at = (...names: string[]) => path.join(folder.path, ...names);
    expect(config.file).toBe(at('etcd-kloset.yaml'));
    expect(Object.values(config.stores).map(({ name, url, kind }) => [name, url, kind])).toEqual([
      ['main', at('backups'), 'local'],
      ['cold', 's3://bucket/path', 's3'],
      ['near', 'file:///srv/etcd', 'local'],
    ]);
    expect(config.stores['main']?.writerKeyFile).toBe(at('keys', 'writer.key'));
    expect(config.clusters['prod']).toEqual({
      name: 'prod',
      store: 'main',
      endpoints: ['https://10.0.0.1:2379'],
      onlyEndpoints: false,
      tls: {
        caFile: at('ca.crt'),
        certFile: undefined,
        keyFile: undefined,
        serverName: undefined,
        insecureSkipVerify: false,
      },
      auth: { user: 'backup', passwordFile: at('password'), passwordEnv: undefined },
      schedule: { cron: '17 * * * *', timeZone: 'UTC', jitterSeconds: 300, paused: false },
      objectiveSeconds: 26 * 3600,
      followSeconds: 60,
      labels: {},
      proof: 'all',
      requireProof: false,
      attach: [at('pki')],
      origin: 'configuration',
    });
    expect(config.limits.stagingBytesPerStore).toBe(Math.floor((256 * MiB) / 3));
  });

  it('divides the staging area among the stores', () => {
    const stores = Object.fromEntries(
      Array.from({ length: 8 }, (_, index) => [`s${index}`, { url: `/srv/${index}` }]),
    );
    const { limits } = buildConfigurationFromObject({ stores });
    expect(limits.stagingBytesPerStore).toBe(32 * MiB);
    expect(limits.stagingBytesPerBackup).toBe(32 * MiB);
  });

  it('reads S3, SFTP and Azure credentials relative to its folder, and replication targets', () => {
    const { stores, replication } = folder.load(`
stores:
  disk: { url: ./a, replicateTo: [s3, other-s3, sftp] }
  s3:
    url: s3://bucket/path?region=eu-central-1
    s3: { accessKeyIdFile: s3/id, secretAccessKeyFile: s3/secret }
  other-s3:
    url: s3://other/path
    s3: { accessKeyIdEnv: ID, secretAccessKeyEnv: SECRET, sessionTokenEnv: TOKEN }
  sftp:
    url: sftp://me@host/srv
    sftp: { identityFile: ssh/key, knownHostsFile: ssh/known hosts }
  azure:
    url: azblob://container/path?account=backups
    azblob: { accountKeyFile: azure/key }
replication: { lagAfter: 1h30m }
`);
    const at = (...names: string[]) => path.join(folder.path, ...names);
    expect(replication.lagAfter).toBe(5_400_000);
    expect(stores['disk']).toMatchObject({ replicateTo: ['s3', 'other-s3', 'sftp'], s3: undefined });
    expect(stores['s3']).toMatchObject({
      url: 's3://bucket/path?region=eu-central-1',
      s3: {
        from: 'files',
        accessKeyId: at('s3', 'id'),
        secretAccessKey: at('s3', 'secret'),
        sessionToken: undefined,
      },
      replicateTo: [],
    });
    expect(stores['other-s3']!.s3).toEqual({
      from: 'environment',
      accessKeyId: 'ID',
      secretAccessKey: 'SECRET',
      sessionToken: 'TOKEN',
    });
    const { searchParams } = new URL(stores['sftp']!.url);
    expect(Object.fromEntries(searchParams)).toEqual({
      identity: at('ssh', 'key'),
      'known-hosts': at('ssh', 'known hosts'),
    });
    expect(stores['azure']).toMatchObject({
      kind: 'azblob',
      url: `azblob://container/path?account=backups&account-key-file=${encodeURIComponent(at('azure', 'key'))}`,
    });
  });

  it('finds no store or cluster under the name of an object property', () => {
    // oxlint-disable-next-line typescript/no-base-to-string -- the name of the store is under test
    const { stores, clusters } = buildConfigurationFromObject({ stores: { constructor: { url: '/a' } } });
    expect(stores['constructor']?.name).toBe('constructor');
    expect('toString' in stores).toBe(false);
    expect('constructor' in clusters).toBe(false);
  });

  it('may have sections in which everything is commented out, and be empty', () => {
    expect(folder.load('stores:\nclusters:\nwebhooks:\n').stores).toEqual({});
    expect(folder.load('# nothing\n').stores).toEqual({});
  });

  it('supports YAML anchors and merge keys', () => {
    const { clusters } = folder.load(`
stores: { main: { url: /a } }
clusters:
  one: &one { store: main, endpoints: ['a:1'], labels: { team: x } }
  two: { <<: *one, endpoints: ['b:1'] }
`);
    expect(clusters['two']).toMatchObject({ endpoints: ['b:1'], labels: { team: 'x' } });
  });
});

describe('the configuration file', () => {
  it('is reported as missing if it was named and does not exist', () => {
    const load = () => loadConfiguration('/nowhere/etcd-kloset.yaml', {});
    expect(load).toThrow(expect.objectContaining({ code: 'config.not-found' }) as Error);
  });

  it('is reported if it cannot be read', () => {
    const load = () => loadConfiguration(folder.path, {});
    expect(load).toThrow(expect.objectContaining({ code: 'config.unreadable' }) as Error);
  });

  it('is taken from the environment if no path is given', () => {
    const file = folder.write('other.yaml', 'log: { level: debug }');
    expect(loadConfiguration(undefined, { ETCD_KLOSET_CONFIG: file }).log.level).toBe('debug');
  });
});

describe('variables of the environment', () => {
  it('are substituted verbatim into any text', () => {
    const { clusters, api } = folder.load(
      `
stores: { main: { url: '/srv/\${PLACE}/etcd' } }
clusters: { prod: { store: main, endpoints: ['\${HOST}:2379', 'b:1'], labels: { note: '\${NOTE} $\${HOST} $HOST' } } }
api:
  listen:
    port: \${PORT}
`,
      { PLACE: 'x', HOST: '10.0.0.1', PORT: '99', NOTE: '${HOST}' },
    );
    expect(clusters['prod']?.endpoints).toEqual(['10.0.0.1:2379', 'b:1']);
    expect(clusters['prod']?.labels).toEqual({ note: '${HOST} ${HOST} $HOST' });
    expect(api.listen.port).toBe(99);
  });

  it('may be given by the names of files that hold them', () => {
    const file = folder.write('hash', `sha256:${'a'.repeat(64)}\n`);
    const { api } = folder.load('api: { keys: [{ name: a, role: viewer, hash: "${HASH}" }] }', {
      HASH_FILE: file,
    });
    expect(api.keys[0]?.hash).toBe(`sha256:${'a'.repeat(64)}`);
  });

  it('are reported at each use if they are unset', () => {
    expect(
      folder.loadErrorLines('stores:\n  a: { url: "${A}" }\n  b: { url: "${B}${C}" }', {
        B_FILE: '/nowhere',
      }),
    ).toEqual([
      'line 2, column 8: stores.a.url needs the environment variable A, which is not set (nor is A_FILE).',
      expect.stringMatching(
        /^line 3, column 8: stores\.b\.url needs the environment variable B\. The file \/nowhere that the variable B_FILE names cannot be read \(ENOENT\)\.$/,
      ),
      'line 3, column 8: stores.b.url needs the environment variable C, which is not set (nor is C_FILE).',
    ]);
  });

  it('are reported if they look like a setting but match none', () => {
    const environment = { ETCD_KLOSET_LIMITS_STAGING_BYTE: '1', ETCD_KLOSET_LOG_LEVEL: 'warn' };
    const others = { ETCD_KLOSET_STORE: '/s', ETCD_KLOSET_REDIS_SERVER: '/r', REDIS_URL: 'redis://there' };
    const { unknownVariables } = folder.load('', { ...environment, ...others });
    expect(unknownVariables).toEqual(['ETCD_KLOSET_LIMITS_STAGING_BYTE']);
  });

  it('override the file for every scalar or list key', () => {
    const config = folder.load(
      'redis: { url: "redis://file:1", prefix: a }\nops: { port: 1 }\nlimits: { stagingBytes: 64MiB }',
      {
        REDIS_URL: 'redis://environment:2',
        ETCD_KLOSET_OPS_PORT: '2',
        ETCD_KLOSET_LIMITS_STAGING_BYTES: '96MiB',
        ETCD_KLOSET_WORKERS_STORAGE_KINDS: 's3, sftp',
        ETCD_KLOSET_REDIS_ALLOW_NO_PERSISTENCE: 'true',
        ETCD_KLOSET_LOG_LEVEL: '',
      },
    );
    expect(config.redis).toEqual({
      url: 'redis://environment:2',
      prefix: 'a',
      allowNoPersistence: true,
      source: 'environment',
    });
    expect(config.ops.port).toBe(2);
    expect(config.limits.stagingBytes).toBe(96 * MiB);
    expect(config.workers.storage.kinds).toEqual(['s3', 'sftp']);
    expect(config.log.level).toBe('info');
  });

  it('are named in errors instead of a line number', () => {
    expect(folder.loadErrorLines('ops: { port: 1 }', { ETCD_KLOSET_OPS_PORT: 'many' })).toEqual([
      'ops.port (of the variable ETCD_KLOSET_OPS_PORT) is not a whole number.',
    ]);
  });
});

describe('the Redis URL', () => {
  it('can be in a file that the configuration or the environment names', () => {
    folder.write('redis', 'redis://:password@host:6379\n');
    const inFile = folder.load('redis: { urlFile: redis }').redis;
    expect(inFile).toMatchObject({ url: 'redis://:password@host:6379', source: 'configuration' });
    const byEnvironment = folder.load('redis: { url: "redis://other:1" }', {
      REDIS_URL_FILE: path.join(folder.path, 'redis'),
    }).redis;
    expect(byEnvironment).toMatchObject({ url: 'redis://:password@host:6379', source: 'environment' });
  });

  it('is never echoed in its error', () => {
    folder.write('redis', 'https://:password@host');
    const mistakes = [
      ...folder.loadErrorLines('redis: { urlFile: redis }'),
      ...folder.loadErrorLines('redis: { urlFile: nowhere }'),
      ...folder.loadErrorLines('redis: { url: "redis://a:password@h:1/x" }'),
      ...folder.loadErrorLines('', { REDIS_URL: 'password' }),
      ...folder.loadErrorLines('redis: { url: "redis://a", urlFile: redis }'),
    ];
    expect(mistakes).toEqual([
      expect.stringContaining('redis.urlFile names a file whose text is not a Redis URL.'),
      expect.stringMatching(
        /redis\.urlFile is not usable\. The file \S+ that redis\.urlFile names cannot be read \(ENOENT\)\.$/,
      ),
      expect.stringContaining('redis.url is not a Redis URL.'),
      expect.stringContaining('redis.url (of the variable REDIS_URL) is not a Redis URL.'),
      expect.stringContaining('redis.urlFile conflicts with redis.url: give only one of them.'),
    ]);
    expect(mistakes.join().replaceAll('user:password@host', '')).not.toContain('password');
  });
});
