import * as fc from 'fast-check';
import { ConfigurationFolder } from './spec-support/configuration-folder.ts';

let folder: ConfigurationFolder;
beforeEach(() => {
  folder = new ConfigurationFolder();
});
afterEach(() => folder.remove());

describe('a configuration error', () => {
  it('is reported with its line and key, together with all others in file order', () => {
    const yaml = `redis:
  url: redis://user:s3cret@host:6379/x/y
stores:
  main:
    urll: /srv
    writerKeyFile:
  Bad_name:
    url: ftp://u:s3cret@x
clusters:
  prod:
    store: mian
    endpoints: [10.0.0.1:2379, "http://me:s3cret@h"]
    labels: {team: 1}
    rpo: 26 h
    auth: {user: root, password: s3cret}
    schedule: {cron: "61 * * * *", timeZone: s3cret/s3cret}
  test: {store: main}
limits:
  stagingBytesPerBackup: 1GiB
  storeOutage: s3cret
api:
  keys:
    - name: a
      role: s3cret
      hash: s3cret
workers: 3
frobnicate: 1
`;
    const mistakes = folder.loadErrorLines(yaml);
    expect(mistakes).toEqual([
      'line 2, column 3: redis.url is not a Redis URL. Write it as redis://host:6379, as rediss://user:password@host:6379 with TLS, or as redis+sentinel://host1:26379,host2:26379/MASTER with Sentinel.',
      'line 4, column 3: stores.main.url is missing.',
      'line 5, column 5: stores.main.urll is not a key here. Did you mean url?',
      'line 6, column 5: stores.main.writerKeyFile has no value.',
      'line 7, column 3: stores.Bad_name is not a valid store name: up to 40 lower-case letters, digits and hyphens, with no hyphen at its ends.',
      'line 11, column 5: clusters.prod.store is not a configured store. Did you mean main?',
      'line 12, column 32: clusters.prod.endpoints[1] is not an endpoint of etcd. Give the user and password separately, not in the endpoint.',
      'line 13, column 14: clusters.prod.labels.team is not a text: put it in quotes.',
      'line 14, column 5: clusters.prod.rpo is not a duration such as 90s, 5m, 2h or 7d.',
      'line 15, column 24: clusters.prod.auth.password is not a key here. Did you mean passwordFile?',
      'line 16, column 16: clusters.prod.schedule.cron is not a cron expression that ever fires; use five fields, such as "17 * * * *" (each hour, 17 minutes past).',
      'line 16, column 36: clusters.prod.schedule.timeZone is not a known time zone, such as Europe/Berlin or UTC.',
      'line 20, column 3: limits.storeOutage is not a duration such as 90s, 5m, 2h or 7d.',
      'line 24, column 7: api.keys[0].role is not one of viewer, requester, reader, operator, admin.',
      'line 25, column 7: api.keys[0].hash is not the hash of an API key: `etcd-kloset services api-key` prints one.',
      'line 26, column 1: workers is not a map of keys and values.',
      'line 27, column 1: frobnicate is not a key here; there are redis, stores, clusters, replication, limits, workers, api, events, webhooks, secrets, definitions, controller, ops, log.',
    ]);
  });

  it.each([
    ['a: 1\na: 2', 'line 2, column 1: This key appears twice.'],
    ['a:\n\tb: 1', 'line 2, column 1: A tab indents this line: use spaces.'],
    [
      'log: {}\n---\nlog: {}',
      'line 2, column 1: A second YAML document begins here (---). Only one is allowed.',
    ],
    ['redis: { url: "s3cret', 'line 1, column 22: A quote, a bracket or a colon is missing.'],
    ['redis: s3cret: x', 'line 1, column 8: A string that contains ": " needs quotes.'],
    ['a: *s3cret', 'line 1, column 4: An alias (*name) has no anchor (&name) before it.'],
    ['a: !s3cret b', 'line 1, column 4: A tag (!…) is not understood here: write the value by itself.'],
    ['clusters: { __proto__: {} }', 'line 1, column 13: This name cannot be used as a key.'],
    [
      'redis: {url:s3cret}',
      'line 1, column 1: redis has an invalid key. Is there a space after every colon?',
    ],
    [
      'stores: {url:s3cret}',
      'line 1, column 1: stores has an invalid key. Is there a space after every colon?',
    ],
    ['- s3cret', 'line 1, column 1: This is not a map of keys and values.'],
    ['s3cret', 'line 1, column 1: This is not a map of keys and values.'],
  ])('in the YAML %j is reported without echoing the input', (yaml, first) => {
    const mistakes = folder.loadErrorLines(yaml);
    expect(mistakes[0]).toBe(first);
    expect(mistakes.join()).not.toContain('s3cret');
  });

  it.each([
    ['stores: { a: { url: /x }, b: { url: /x } }', 'stores.b.url is also the URL of the store a'],
    [
      'clusters: { c: { store: a, endpoints: ["h:1"] } }',
      'clusters.c.store names a store, but no stores are configured',
    ],
    [
      'workers: { snapshot: { stores: [mian] } }',
      'workers.snapshot.stores[0] is not a configured store. Did you mean main?',
    ],
    ['workers: { storage: { kinds: [tape] } }', 'workers.storage.kinds[0] is not one of local, s3, sftp'],
    [
      'limits: { stagingBytes: 1GiB, stagingBytesPerStore: 2GiB }',
      'limits.stagingBytesPerStore is more than limits.stagingBytes',
    ],
    [
      'limits: { stagingBytesPerStore: 33MiB, stagingBytesPerBackup: 34MiB }',
      'limits.stagingBytesPerBackup is more than limits.stagingBytesPerStore',
    ],
    [
      'limits: { stagingBytesPerBackup: 257MiB }',
      'limits.stagingBytesPerBackup is more than limits.stagingBytes',
    ],
    ['limits: { stagingBytes: 1KiB }', 'limits.stagingBytes is not from 32MiB to 1TiB'],
    ['limits: { storeOutage: 6h }', 'limits.stagingExpiry is not longer than limits.storeOutage'],
    [
      'api: { keys: [{ name: a, role: viewer, hash: HASH }, { name: a, role: viewer, hash: HASH2 }] }',
      'api.keys[1].name is already used by another API key',
    ],
    [
      'api: { keys: [{ name: a, role: viewer, hash: HASH }, { name: b, role: viewer, hash: HASH }] }',
      'api.keys[1].hash is also the hash of another key',
    ],
    [
      'api: { keys: [{ name: a, role: operator, hash: HASH, keyPrefixes: [/a/] }] }',
      'api.keys[0].keyPrefixes is for the role reader only.',
    ],
    [
      'api: { keys: [{ name: a, role: admin, hash: HASH, showSecrets: true }] }',
      'api.keys[0].showSecrets is for the role reader only.',
    ],
    [
      'api: { openid: { issuer: "https://a", clientId: b, groups: [GROUP] } }',
      'api.openid needs api.publicUrl',
    ],
    [
      'api: { publicUrl: "https://a", openid: { issuer: "http://a", clientId: b, groups: [GROUP] } }',
      'api.openid.issuer does not begin with https://',
    ],
    [
      'api: { publicUrl: "https://a", openid: { issuer: "https://a", clientId: b, groups: [GROUP, GROUP] } }',
      'api.openid.groups[1].group is listed twice.',
    ],
    [
      'api: { publicUrl: "https://a", openid: { issuer: "https://a", clientId: b, groups: [{ group: a, role: admin, showSecrets: true }] } }',
      'api.openid.groups[0].showSecrets is for the role reader only.',
    ],
    [
      'secrets: { folder: /s }\napi: { publicUrl: "https://a", openid: { issuer: "https://a", clientId: b, clientSecretFile: /s/x, groups: [GROUP] } }',
      'api.openid.clientSecretFile is below secrets.folder',
    ],
    [
      'stores: { nas: { url: "backup@nas:/srv/etcd" } }',
      "stores.nas.url names another machine in scp's notation: use sftp://backup@nas/srv/etcd instead",
    ],
    [
      'webhooks: [{ name: a, url: "ftp://x", secretFile: s }]',
      'webhooks[0].url is not an http:// or https:// URL',
    ],
    [
      'webhooks: [{ name: a, url: "https://u:s3cret@x", secretFile: s }]',
      'webhooks[0].url has a user or a password in it',
    ],
    [
      'webhooks: [{ name: a, url: "https://x", secretFile: s, events: [backup.done] }]',
      'webhooks[0].events[0] is not one of backup.requested, ',
    ],
    ['webhooks: { a: 1 }', 'webhooks is not a list'],
    ['webhooks: [{ name: a, format: bullmq, url: "https://s3cret" }]', 'webhooks[0].url is not a Redis URL'],
    [
      'webhooks: [{ name: a, format: bullmq }, { name: b, format: bullmq, queue: { name: a } }]',
      'webhooks[1].queue is also the queue of another webhook',
    ],
    [
      'redis: { url: "redis://a", prefix: own }\nwebhooks: [{ name: a, format: bullmq, queue: { prefix: "{own}" } }]',
      'webhooks[0].queue.prefix is the prefix of the services’ own keys',
    ],
    [
      'redis: { url: "redis://a", tls: { caFile: c } }',
      'redis.tls applies only to a Redis URL that begins with rediss://',
    ],
    ['redis: { url: "rediss://a", tls: { certFile: c } }', 'redis.tls needs both certFile and keyFile'],
    [
      'secrets: { folder: /s }\nredis: { url: "rediss://a", tls: { certFile: c, keyFile: /s/k } }',
      'redis.tls.keyFile is below secrets.folder',
    ],
    ['events: { source: "my backups" }', 'events.source is not a URI'],
    ['secrets: { folder: /s }\nredis: { url: "redis://a", urlFile: /s/redis }', 'redis.urlFile '],
    [
      'secrets: { folder: . }\nwebhooks: [{ name: a, url: "https://x", secretFile: s }]',
      'webhooks[0].secretFile is below secrets.folder',
    ],
    [
      'secrets: { folder: /s }\ndefinitions: { signingKeyFile: /s/signing.key }',
      'definitions.signingKeyFile is below secrets.folder',
    ],
    [
      'secrets: { folder: /s }\ndefinitions: { credentialsKeyFile: /s/key }',
      'definitions.credentialsKeyFile is below secrets.folder',
    ],
    [
      'secrets: { folder: /s }\nstores: { a: { url: /x, writerKeyFile: /s/x/../w } }',
      'stores.a.writerKeyFile is below secrets.folder',
    ],
    ['stores: { a: { url: /x, replicateTo: [a] } }', 'stores.a.replicateTo[0] is the store itself.'],
    [
      'stores: { a: { url: /x, retention: { timeZone: UTC, keepLast: 0 } } }',
      'stores.a.retention keeps nothing. Add a rule such as keepDaily: 7, or omit it to keep everything.',
    ],
    [
      'stores: { a: { url: /x, retentionFor: [{ labels: { a: b } }] } }',
      'stores.a.retentionFor[0] keeps nothing',
    ],
    [
      'stores: { a: { url: /x, retention: { keepWithin: 3 weeks } } }',
      'stores.a.retention.keepWithin is not a time such as 2y5m7d3h: years, months, days and hours.',
    ],
    [
      'stores: { a: { url: /x, retention: { keepDaily: -2 } } }',
      'stores.a.retention.keepDaily is not from -1',
    ],
    [
      'stores: { a: { url: /x, replicateTo: [offsit] }, offsite: { url: /y } }',
      'stores.a.replicateTo[0] is not a configured store. Did you mean offsite?',
    ],
    [
      'stores: { a: { url: /x, replicateTo: [b, b] }, b: { url: /y } }',
      'stores.a.replicateTo[1] is listed twice.',
    ],
    [
      'stores: { a: { url: "s3://bucket/a?chunk-class=DEEP_ARCHIVE", replicateTo: [b] }, b: { url: "s3://bucket/b?chunk-class=GLACIER" } }',
      'stores.a.replicateTo cannot read the source: chunk-class=DEEP_ARCHIVE writes the chunks of this store to cold storage. Set chunk-class on a replication target instead.',
    ],
    [
      'stores: { a: { url: "sftp://h/x", s3: { accessKeyIdEnv: A, secretAccessKeyEnv: B } } }',
      'stores.a.s3 applies only to a store whose URL begins with s3://.',
    ],
    [
      'stores: { a: { url: /x, sftp: {} } }',
      'stores.a.sftp applies only to a store whose URL begins with sftp://.',
    ],
    [
      'stores: { a: { url: "s3://bucket/x", s3: { accessKeyIdFile: f, secretAccessKeyEnv: B } } }',
      'stores.a.s3 needs accessKeyIdFile and secretAccessKeyFile, or accessKeyIdEnv and secretAccessKeyEnv.',
    ],
    [
      'stores: { a: { url: "s3://bucket/x", s3: { accessKeyIdEnv: "s3cret!", secretAccessKeyEnv: B } } }',
      'stores.a.s3.accessKeyIdEnv is not the name of a variable',
    ],
    [
      'stores: { a: { url: "azblob://bucket/a?chunk-class=archive", replicateTo: [b] }, b: { url: /y } }',
      'stores.a.replicateTo cannot read the source',
    ],
    [
      'stores: { a: { url: "azblob://bucket/x", azblob: { accountKeyFile: a, sasTokenFile: b } } }',
      'stores.a.azblob needs one of accountKeyFile, sasTokenFile and connectionStringFile.',
    ],
    [
      'secrets: { folder: /s }\nstores: { a: { url: "sftp://h/x", sftp: { identityFile: /s/key } } }',
      'stores.a.sftp.identityFile is below secrets.folder',
    ],
    ['redis: { prefix: "{a}" }', 'redis.prefix must consist of up to 60 letters'],
    ['ops: { port: 65536 }', 'ops.port is not from 0 to 65535'],
    ['redis: { allowNoPersistence: yes }', 'redis.allowNoPersistence is neither true nor false'],
    ['log: { level: loud }', 'log.level is not one of trace, debug, info, warn, error'],
    ['stores: { a: { url: "x\\ny" } }', 'stores.a.url has characters that cannot be printed'],
    ['stores: { a: { url: "" } }', 'stores.a.url is empty'],
    ['stores: { a: { url: "${" } }', 'stores.a.url has a ${ that does not start a ${NAME}'],
    ['clusters: { " c": { store: main, endpoints: ["h:1"] } }', 'clusters has an invalid key.'],
  ])('such as %j is reported', (yaml, sentence) => {
    const whole = yaml
      .replaceAll('GROUP', '{ group: a, role: viewer }')
      .replace('HASH2', `sha256:${'b'.repeat(64)}`)
      .replaceAll('HASH', `sha256:${'a'.repeat(64)}`);
    const stores =
      yaml.includes('stores: {') || yaml.includes('store: a') ? '' : 'stores: { main: { url: /m } }\n';
    const mistakes = folder.loadErrorLines(stores + whole);
    expect(mistakes.join('\n')).toContain(sentence);
    expect(mistakes.filter((line) => !line.includes(sentence))).toEqual([]);
    expect(mistakes.join()).not.toContain('s3cret');
  });

  it.each([
    ['endpoints: []', 'endpoints is empty.'],
    [
      'endpoints: [10.0.0.1]',
      'endpoints[0] is not an endpoint of etcd. Write host:port, http://host:port or https://host:port.',
    ],
    [
      `endpoints: ['"s3cret']`,
      'endpoints[0] is not an endpoint of etcd. Write host:port, http://host:port or https://host:port.',
    ],
    ['tls: { certFile: c }', 'tls needs both certFile and keyFile, or neither.'],
    ['auth: { user: u }', 'auth needs one of passwordFile and passwordEnv.'],
    ['auth: { user: u, passwordFile: f, passwordEnv: E }', 'auth needs one of passwordFile and passwordEnv.'],
    [
      'auth: { user: u, passwordEnv: "s3cret!" }',
      'auth.passwordEnv is not the name of a variable: give the name, not the password.',
    ],
    ['schedule: { cron: "* * * * * *" }', 'schedule.cron is not a cron expression of five fields'],
    ['schedule: { cron: "0 0 31 2 *" }', 'schedule.cron is not a cron expression that ever fires'],
    ['schedule: { cron: "H 3 * * THU" }', 'schedule.cron has an H, which is not supported'],
    ['schedule: { cron: "@every 1h" }', 'schedule.cron is not a cron expression of five fields'],
    ['labels: { "a b": c }', 'labels has an invalid key.'],
    ['labels: { -a: c }', 'labels.-a is not a valid label key: up to 100 letters, digits, '],
    ['labels: { _x: c }', ' "/" and "-", with a letter or a digit at both ends.'],
    ['rpo: 10s', 'rpo is not from 1m to 366d.'],
    ['proof: some', 'proof is not one of all, source, none.'],
    ['attach: x', 'attach is not a list.'],
  ])('in a cluster, such as %j, is reported', (part, sentence) => {
    const endpoints = part.startsWith('endpoints') ? '' : ", endpoints: ['h:1']";
    const [mistake, ...more] = folder.loadErrorLines(
      `stores: { main: { url: /m } }\nclusters: { c: { store: main${endpoints}, ${part} } }`,
    );
    expect(mistake).toMatch(/^line 2, column \d+: clusters\.c\./);
    expect(mistake).toContain(sentence.replace('’', "'").slice(0, 60));
    expect(more).toEqual([]);
  });
});

describe('any file content', () => {
  const SECRET = 's3cretS3cret';
  const values = fc.constantFrom<unknown>(
    SECRET,
    `redis://u:${SECRET}@h`,
    [SECRET],
    { a: SECRET },
    null,
    1,
    true,
    `\${${SECRET}`,
    `"${SECRET}`,
  );
  const sections = [
    'redis',
    'stores',
    'clusters',
    'limits',
    'workers',
    'api',
    'webhooks',
    'secrets',
    'ops',
    'log',
  ];
  const keys = [
    'url',
    'main',
    'store',
    'endpoints',
    'auth',
    'user',
    'tls',
    'schedule',
    'cron',
    'keys',
    'hash',
    'listen',
    'port',
    'labels',
  ];
  const tree = fc.letrec<{ node: unknown }>((tie) => ({
    node: fc.oneof(
      { depthSize: 'small', withCrossShrink: true },
      values,
      fc.dictionary(fc.constantFrom(...keys), tie('node'), { maxKeys: 4, noNullPrototype: true }),
      fc.array(tie('node'), { maxLength: 3 }),
    ),
  })).node;
  const file = fc.dictionary(fc.constantFrom(...sections), tree, { maxKeys: 6, noNullPrototype: true });

  it('yields a configuration, or errors that contain no value', async () => {
    await fc.assert(
      fc.property(file, fc.boolean(), (value, quoted) => {
        const json = JSON.stringify(value);
        // Without quotes the text is often not valid YAML.
        const mistakes = folder.loadErrorLines(
          quoted ? json : json.replaceAll('"', '').replaceAll(':', ': '),
        );
        expect(mistakes.join('\n')).not.toContain(SECRET);
      }),
      { numRuns: 200 },
    );
  });
});
