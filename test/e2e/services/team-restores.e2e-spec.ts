/*
 * Two teams share a store. The payments team has only its API key, its kubeconfig and SSH. It follows its chapter, and
 * runs the commands of its alerts as they are printed. Each test continues the one before.
 */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, request } from 'node:http';
import { type AddressInfo } from 'node:net';
import path from 'node:path';
import { buffer } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { findCommands } from '@etcd-kloset/cli/testing';
import { bodyOf } from '@etcd-kloset/client';
import { generateIdentity } from '@etcd-kloset/kloset';
import { type ConfigurationInput, newApiKey } from '@etcd-kloset/platform';
import {
  describeWith,
  EtcdCluster,
  extendedCases,
  KubeApiserver,
  type Reaper,
  requireEtcd,
  requireKubeApiserver,
  requireKubeControllerManager,
  requireRedis,
  reserveFreePorts,
  run,
  startReaper,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { MINUTE_MS, pollUntil } from '@etcd-kloset/timing';
import { parse, stringify } from 'yaml';
import { listShellBlocks, text } from '../../shipping/support/repository.ts';
import { type CommandResult, PROGRAM, runCommand, runJson } from '../support/command.ts';
import { installFakeSsh } from '../support/hosts/fake-ssh.ts';
import { SimulatedHost } from '../support/hosts/simulated-host.ts';
import { clientOf } from '../support/services/api-calls.ts';
import { type ServiceProcess } from '../support/services/service-process.ts';
import { TestSystem } from '../support/services/test-system.ts';
import { WebhookReceiver } from '../support/services/webhook-receiver.ts';
import { expectTranscript } from '../support/transcript.ts';

const PAGE = 'docs/services/team-restores.md';
const home = temporaryFolder();
const inHome = (name: string): string => path.join(home, name);

const tools = Promise.all([
  requireEtcd(),
  requireRedis(),
  requireKubeApiserver(),
  requireKubeControllerManager(),
]);

await describeWith(
  tools,
  'a team with only its API key',
  ([etcdTools, redisServer, apiServer, controllers]) => {
    const [createKey, remember, backUpAndRestore, createOwnStore, restoreFromOwnStore] =
      listShellBlocks(PAGE);
    const searchKey = newApiKey('search');
    const env: NodeJS.ProcessEnv = {
      ...installFakeSsh(home, ['cp1', 'cp2', 'cp3']),
      HOME: home,
      XDG_STATE_HOME: inHome('state'),
      ETCD_KLOSET_HOST_ROOT: '.',
      TEAM_STORE: inHome('billing-store'),
    };
    let reaper: Reaper;
    let hosts: SimulatedHost[];
    let otherEtcd: EtcdCluster;
    let slack: WebhookReceiver;
    let system: TestSystem;
    let api: ServiceProcess;
    let keysDeletedAtMs = 0;
    let configuration: Required<ConfigurationInput>;

    const runAsTeam = (...words: string[]): Promise<CommandResult> => runCommand(words, env, home);
    async function runBlock(block: string): Promise<string> {
      const commands = block.replaceAll('https://backups.example.net', () => system.apiUrl);
      const script = `etcd-kloset() { '${process.execPath}' '${PROGRAM}' "$@" 2>&1; }\n${commands}`;
      return (await run('bash', ['-e', '-c', script], { cwd: home, env })).stdout;
    }
    const findCommand = (output: string, name: string): readonly string[] | undefined =>
      findCommands(output).find(({ words, isMention }) => !isMention && words[0] === name)?.words;
    const listMessages = (): string[] =>
      slack.received.map(({ body }) => {
        const texts: string[] = [];
        JSON.parse(
          body.toString(),
          (_, value: unknown) => (typeof value === 'string' && texts.push(value), value),
        );
        return texts.join('\n');
      });
    const WAIT = {
      intervalMs: 1000,
      timeoutMs: 150_000,
      onTimeout: (): never => {
        throw new Error(`Timed out. The channel has:\n${listMessages().join('\n')}`);
      },
    };
    /** Waits for an alert that prints this command, and returns its words. */
    const awaitAlert = (title: string, name: string): Promise<readonly string[]> =>
      pollUntil(
        () =>
          Promise.resolve(
            findCommand(
              listMessages()
                .filter((each) => each.includes(title))
                .join('\n'),
              name,
            ),
          ),
        WAIT,
      );
    async function awaitResolution(title: string): Promise<void> {
      const listOpen = async () =>
        (await bodyOf(clientOf(system).GET('/v1/problems', { params: { query: { cluster: 'prod' } } })))
          .items;
      await pollUntil(
        async () =>
          listMessages().some((each) =>
            each.split('\n').some((line) => line.includes('[RESOLVED]') && line.includes(title)),
          ) && (await listOpen()).every(({ severity }) => severity !== 'critical'),
        WAIT,
      );
    }
    async function expectSuccess(words: readonly string[]): Promise<CommandResult> {
      const result = await runAsTeam(...words);
      expect([result.code, result.stderr + result.stdout]).toEqual([
        0,
        expect.not.stringMatching(/--store\b|warning: (this access|.* be closed)/),
      ]);
      return result;
    }
    async function awaitChangeLog(revision: bigint): Promise<void> {
      await pollUntil(async () => {
        const ranges = await runJson<{ to: number }[]>(['restore-points', '--cluster', 'prod'], env);
        return ranges.some(({ to }) => to >= revision);
      }, WAIT);
    }
    const readKeys = async (prefix: string, host = hosts[0]!): Promise<string[]> => {
      const rangeEnd = `${prefix.slice(0, -1)}0`;
      const { kvs } = await host.withClient((client) => client.range(prefix, { rangeEnd }));
      return kvs.map(({ key, value }) => `${key.toString()}=${value.toString('base64')}`);
    };

    beforeAll(async () => {
      reaper = startReaper(home);
      const ports = await reserveFreePorts(6);
      const members = [0, 1, 2].map((at) => ({
        name: `cp${at + 1}`,
        clientPort: ports[2 * at]!,
        peerPort: ports[2 * at + 1]!,
      }));
      const peers = members.map(({ name, peerPort }) => `${name}=http://127.0.0.1:${peerPort}`).join(',');
      hosts = members.map(
        (member) =>
          new SimulatedHost('systemd', inHome(member.name), member, peers, { tools: etcdTools, reaper }),
      );
      [otherEtcd, slack, system] = await Promise.all([
        EtcdCluster.start(),
        WebhookReceiver.start(() => ({ status: 200 })),
        TestSystem.start({ redisServer, stores: ['main'] }),
      ]);
      await otherEtcd.etcdctl(['put', 'secret', 'of the search team']);
      for (let index = 0; index < 40; index++)
        await hosts[0]!.put(`/gateway/routes/${index}`, randomBytes(8).toString('hex'));

      const created = await runBlock(createKey!.split('\n')[0]!);
      writeFileSync(inHome('payments.key'), `${/ek_payments_\S+/.exec(created)![0]}\n`, { mode: 0o600 });
      env['PLATFORM_RECIPIENT'] = (await generateIdentity('x25519')).recipient;
      await runBlock(createOwnStore!);
      const values = parse(/```yaml\n([^]*?)```/.exec(text(PAGE))![1]!) as { config: typeof configuration };
      const first = parse(readFileSync(system.configFile, 'utf8')) as typeof configuration;
      const ofTeam = (team: string, store = 'main') => ({
        store,
        endpoints: [...otherEtcd.endpoints],
        labels: { team },
      });
      configuration = {
        ...first,
        stores: {
          ...first.stores,
          billing: { url: env['TEAM_STORE']!, writerKeyFile: inHome('billing-writer.key') },
        },
        api: {
          ...first.api,
          publicUrl: system.apiUrl,
          storeScan: '10s',
          keys: [
            ...first.api.keys!,
            { name: 'search', role: 'operator', hash: searchKey.hash, clusters: { team: 'search' } },
            { ...values.config.api.keys![0]!, hash: /sha256:\w+/.exec(created)![0] },
          ],
        },
        clusters: {
          prod: { ...ofTeam('payments'), endpoints: hosts.map(({ endpoint }) => endpoint), follow: '1s' },
          search: ofTeam('search'),
          billing: ofTeam('search', 'billing'),
        },
        webhooks: [
          {
            name: 'payments',
            format: 'slack',
            url: `http://127.0.0.1:${slack.port}/`,
            allowPrivate: true,
            clusters: { team: 'payments' },
          },
        ],
      };
      writeFileSync(system.configFile, stringify(configuration));
      [api] = (await system.runAll([
        'api',
        'snapshot-worker',
        'chunk-worker',
        'storage-writer',
        'follower',
      ])) as [ServiceProcess];
    });
    afterAll(async () => {
      await system.stop();
      await Promise.all([otherEtcd.stop(), slack.stop(), ...hosts.map((host) => host.remove())]);
      reaper.cancelCleanup();
    });

    it('prepares its workstation, and restores the same file as the owner', async () => {
      await runBlock(remember!);
      const output = await runBlock(backUpAndRestore!);
      expectTranscript(PAGE, 'restore', output, {
        [home]: '/home/ann',
        [system.apiUrl]: 'https://backups.example.net',
      });
      const { folder, identityFile } = system.stores['main']!;
      const [snapshot] = /\d{8}t\d{9}z-\w{8}/.exec(output)!;
      await runJson([
        'restore',
        snapshot,
        '--store',
        folder,
        '--key-file',
        identityFile,
        '--output',
        inHome('owner.db'),
      ]);
      expect(readFileSync(inHome('prod.db')).equals(readFileSync(inHome('owner.db')))).toBe(true);
      const { items } = await bodyOf(
        clientOf(system).GET('/v1/audit', { params: { query: { cluster: 'prod' } } }),
      );
      expect(items[0]!.access.filter(({ actor }) => actor === 'payments')).toMatchObject([
        { action: 'read', detail: 'clusters' },
        { action: 'backup', snapshot },
        { action: 'restore', snapshot },
      ]);
    });

    it.each([
      [['status'], 'prod'],
      [['snapshots'], 'verified'],
      [['restore-points'], 'revision'],
      [['show', 'latest'], '/gateway +40'],
      [['ls', 'latest', '/gateway/routes/'], '39'],
      [['ls', 'latest', '/gateway/routes/'], '38'],
      [['get', 'latest', '/gateway/routes/1', '--json'], '/gateway/routes/1'],
      [['log', '/gateway/routes/1'], 'revision 3'],
      [['diff', 'latest', 'latest'], ''],
      [['confirm'], 'no open incident'],
    ])('runs %j', async (words, expected) => {
      expect((await expectSuccess([...words, '--cluster', 'prod'])).stdout).toMatch(
        new RegExp(expected, 'i'),
      );
    });

    it.each([
      [
        ['restore', 'latest', '--api', 'API', '--cluster', 'search', '--output', 'x.db'],
        1,
        'There is no cluster "search"',
      ],
      [['snapshots', '--api', 'API', '--cluster', 'prod', '--store', 'x'], 2, 'exclude each other'],
      [['forget', '--api', 'API', '--cluster', 'prod'], 2, '`forget` does not work through the API'],
      [['check', '--cluster', 'prod'], 2, '`check` does not work through the API'],
      [
        ['backup', '--cluster', 'prod', '--endpoints', '127.0.0.1:1'],
        2,
        '--endpoints cannot be combined with --api',
      ],
    ])('is refused %j', async (words, code, message) => {
      const given = words.flatMap((word) =>
        word === 'API' ? [system.apiUrl, '--api-key-file', 'payments.key'] : word,
      );
      expect(await runAsTeam(...given)).toMatchObject({
        code,
        stderr: expect.stringContaining(message) as string,
      });
    });

    it("restores an application's deleted keys, and can undo that", async () => {
      const before = await readKeys('/gateway/');
      await hosts[0]!.withClient((client) => client.delete('/gateway/', '/gateway0'));
      keysDeletedAtMs = Date.now();
      const command = await awaitAlert('Mass deletion', 'write-back');
      expect(
        await runAsTeam(
          ...command,
          '--yes',
          '--endpoints',
          otherEtcd.endpoints[0]!,
          '--target-cluster',
          'prod',
        ),
      ).toMatchObject({
        code: 1,
        stderr: expect.stringContaining('is not of the etcd in --endpoints') as string,
      });
      env['ETCDCTL_ENDPOINTS'] = hosts[0]!.endpoint;
      const { stdout } = await expectSuccess([...command, '--yes']);
      expect(await readKeys('/gateway/')).toEqual(before);
      await awaitResolution('Mass deletion');
      expect((await expectSuccess([...findCommand(stdout, 'write-back')!, '--dry-run'])).stdout).toContain(
        '40',
      );
    });

    it('needs no confirmation for the empty backup that was taken before the write-back', async () => {
      const { stdout } = await expectSuccess(['status', '--cluster', 'prod']);
      expect(stdout).toContain('healthy');
      expect(listMessages().join('\n')).not.toContain('Incident holds restore points');
      slack.received.length = 0;
    });

    it('restores a deleted namespace', async () => {
      const kube = await KubeApiserver.start(apiServer, { etcd: [hosts[0]!.endpoint], controllers });
      try {
        const configMaps = '/api/v1/namespaces/shop/configmaps';
        const readData = async (): Promise<unknown[]> =>
          (await kube.client.list(configMaps)).items.flatMap((item) =>
            item.metadata.name.startsWith('page') ? [[item.metadata.name, item['data']]] : [],
          );
        await kube.client.create('/api/v1/namespaces', {
          apiVersion: 'v1',
          kind: 'Namespace',
          metadata: { name: 'shop' },
        });
        for (let index = 0; index < 40; index++) {
          const metadata = { name: `page${index}` };
          await kube.client.create(configMaps, {
            apiVersion: 'v1',
            kind: 'ConfigMap',
            metadata,
            data: { text: randomBytes(8).toString('hex') },
          });
        }
        const before = await readData();
        await expectSuccess(['backup', '--cluster', 'prod']);
        // Deletions in neighbouring minutes count as one incident.
        await sleep(Math.max(0, (Math.floor(keysDeletedAtMs / MINUTE_MS) + 2) * MINUTE_MS - Date.now()));
        await kube.client.delete('/api/v1/namespaces/shop');
        await pollUntil(
          async () => (await readKeys('/registry/namespaces/')).every((each) => !each.includes('/shop=')),
          WAIT,
        );
        await awaitChangeLog(await hosts[0]!.put('/marker', 'after the deletion'));
        await expectSuccess([
          // The alert has this count if the follower stores the namespace's deletion before that of its objects.
          ...(await awaitAlert('Mass deletion', 'revert')).map((word) => word.replace(/#\d+$/, '#0')),
          '--yes',
          '--kubeconfig',
          kube.kubeconfig,
        ]);
        expect(await readData()).toEqual(before);
        await awaitResolution('Mass deletion');
      } finally {
        await kube.stop();
      }
    });

    it(
      'recovers its lost quorum over SSH',
      async () => {
        const revision = await hosts[0]!.put('/gateway/last', 'after the last snapshot');
        const before = await Promise.all([readKeys('/gateway/'), readKeys('/registry/configmaps/')]);
        await awaitChangeLog(revision);
        for (const host of hosts.slice(1)) {
          await host.stopUnit();
          rmSync(path.join(host.root, 'var/lib/etcd/member'), { recursive: true });
        }
        const { stderr } = await runAsTeam(...(await awaitAlert('etcd unavailable', 'recover')));
        // The diagnosis offers the data of the remaining member, and the newest stored write. Both must work.
        const patterns = [
          /etcd-kloset recover latest .*/,
          // The test "gives the survivor's data…" in team-recovery.e2e-spec.ts runs the same printed command.
          ...extendedCases([/etcd-kloset recover --from-member .*/]),
        ];
        for (const pattern of patterns) {
          await runBlock(`${pattern.exec(stderr)![0]} --yes`);
          for (const host of hosts)
            expect(
              await Promise.all([readKeys('/gateway/', host), readKeys('/registry/configmaps/', host)]),
            ).toEqual(before);
          await expectSuccess(['backup', '--cluster', 'prod']);
        }
        await awaitResolution('etcd unavailable');
        const { items } = await bodyOf(
          clientOf(system).GET('/v1/audit', { params: { query: { cluster: 'prod' } } }),
        );
        // Each command has one entry: the diagnosis, and each recovery.
        expect(
          items[0]!.access.filter(({ action, detail }) => [action, detail].includes('recover')),
        ).toMatchObject([
          { actor: 'payments', action: 'read' },
          ...patterns.map(() => ({ actor: 'payments', action: 'recover' })),
        ]);
      },
      10 * MINUTE_MS,
    );

    it('restores backups of two key epochs through a restart of the API', async () => {
      const asSearch = ['--api', system.apiUrl, '--cluster', 'search'];
      const searchEnv = { ...env, ETCD_KLOSET_API_KEY: searchKey.token };
      const { folder, identityFile } = system.stores['main']!;
      const asOwner = ['--store', folder, '--key-file', identityFile];
      await runJson(['backup', ...asSearch], searchEnv);
      await runJson(['keys', 'rotate', ...asOwner, '--overlap', '1d']);
      await otherEtcd.etcdctl(['put', 'later', 'in the second epoch']);
      await runJson(['backup', ...asOwner, '--cluster', 'search', '--endpoints', otherEtcd.endpoints[0]!]);
      await runJson([
        'restore',
        'latest',
        ...asOwner,
        '--cluster',
        'search',
        '--output',
        inHome('search-owner.db'),
      ]);
      await api.stop();
      api = await system.run('api');

      // The API dies when the command asks for its first chunk, and starts again.
      let restart: Promise<unknown> | undefined;
      const proxy = createServer((from, to) => {
        void buffer(from).then((body) => {
          if (restart === undefined && body.includes('/chunks/')) {
            restart = api.kill().then(async () => (api = await system.run('api')));
            to.destroy();
            return;
          }
          request(system.apiUrl + from.url!, { method: from.method, headers: from.headers }, (answer) =>
            answer.pipe(to.writeHead(answer.statusCode!, answer.headers)),
          )
            .on('error', () => to.destroy())
            .end(body);
        });
      }).listen(0, '127.0.0.1');
      await once(proxy, 'listening');
      const throughProxy = [
        '--api',
        `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`,
        '--cluster',
        'search',
      ];
      await runJson(
        ['restore', 'latest', ...throughProxy, '--output', inHome('search.db')],
        searchEnv,
      ).finally(() => proxy.close());
      expect(await restart).toBe(api);
      expect(readFileSync(inHome('search.db')).equals(readFileSync(inHome('search-owner.db')))).toBe(true);
    });

    it('is told that the API lacks the owner key of a store, and restores from its own store instead', async () => {
      const asBilling = ['--api', system.apiUrl, '--cluster', 'billing'];
      const searchEnv = { ...env, ETCD_KLOSET_API_KEY: searchKey.token };
      await runJson(['backup', ...asBilling], searchEnv);
      expect(
        await runCommand(['restore', 'latest', ...asBilling, '--output', inHome('billing.db')], searchEnv),
      ).toMatchObject({
        code: 1,
        stderr: expect.stringContaining('The API does not have the owner key of the store billing') as string,
      });
      expect(await runBlock(restoreFromOwnStore!)).toContain(`restored ${inHome('billing.db')}`);
    });

    it('loses its access when its key is removed, although its cache has the records', async () => {
      await expectSuccess(['ls', 'latest', '--cluster', 'prod']);
      const keys = configuration.api.keys!.slice(0, -1);
      writeFileSync(
        `${system.configFile}.new`,
        stringify({ ...configuration, api: { ...configuration.api, keys } }),
        { mode: 0o600 },
      );
      renameSync(`${system.configFile}.new`, system.configFile);
      await api.waitForLogLine(({ msg }) => msg === 'The configuration was reloaded.');
      expect(await runAsTeam('ls', 'latest', '--cluster', 'prod')).toMatchObject({
        code: 1,
        stderr: expect.stringContaining('Unknown API key') as string,
      });
    });
  },
);
