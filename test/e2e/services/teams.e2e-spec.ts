/* Two teams share separate services. Each consumes its own queue with a Redis user that reaches nothing else. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { backUp, bodyOf } from '@etcd-kloset/client';
import {
  type CloudEvent,
  connectRedis,
  keys,
  requestBackup,
  waitForBackup,
} from '@etcd-kloset/jobs/internal';
import {
  describeWith,
  EtcdCluster,
  provideTool,
  requireEtcd,
  requireRedis,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { DAY_MS, pollUntil } from '@etcd-kloset/timing';
import { BullModule } from '@nestjs/bullmq';
import { type INestApplicationContext } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Queue } from 'bullmq';
import { inRepository, text } from '../../shipping/support/repository.ts';
import { runCommand, runJson } from '../support/command.ts';
import { callApi, clientOf } from '../support/services/api-calls.ts';
import { PaymentsProcessor } from '../support/services/payments.processor.ts';
import { storeArguments } from '../support/services/test-store.ts';
import { TestSystem } from '../support/services/test-system.ts';

const PAGE = 'docs/services/team-queues.md';
const folder = temporaryFolder();
const TEAMS = ['payments', 'search'];

const tools = Promise.all([provideTool('python-clients'), requireRedis(), requireEtcd('3.5')]);

await describeWith(tools, 'teams that share the services', ([{ programs }, redisServer]) => {
  let etcd: EtcdCluster;
  let system: TestSystem;
  let nestApp: INestApplicationContext | undefined;
  let python: ChildProcess | undefined;
  let snapshot: string;

  const getRedisUrl = (team: string): string =>
    `redis://${team}:PASSWORD@127.0.0.1:${system.redisServer.port}`;
  const listEvents = async (): Promise<CloudEvent[]> =>
    (await system.redis.client.xrange(keys.events(system.redis.prefix), '-', '+')).map(
      ([, fields]) => JSON.parse(fields.at(-1)!) as CloudEvent,
    );

  beforeAll(async () => {
    etcd = await EtcdCluster.start();
    await etcd.etcdctl(['put', 'order', 'paid']);
    system = await TestSystem.start({
      redisServer,
      stores: ['main', 'copy'],
      places: {
        main: { url: `${folder}/main`, configuration: { replicateTo: ['copy'] } },
        copy: { url: `${folder}/copy`, like: 'main' },
      },
      configuration: {
        webhooks: TEAMS.map((team) => ({
          name: team,
          format: 'bullmq',
          clusters: { team },
          events: ['backup.committed', 'backup.failed'],
        })),
      },
    });
    const [createUser] = /SETUSER [^`]*/.exec(text(PAGE))!;
    for (const team of TEAMS)
      await system.redis.client.call('ACL', ...createUser.replaceAll('payments', team).trim().split(/\s+/));
    await system.run('api');
    for (const team of TEAMS) {
      const body = { store: 'main', endpoints: [...etcd.endpoints], labels: { team } };
      await bodyOf(
        clientOf(system).PUT('/v1/clusters/{cluster}', { params: { path: { cluster: `${team}-1` } }, body }),
      );
    }
  });
  afterAll(async () => {
    await nestApp?.close();
    if (python?.kill('SIGKILL') === true) await once(python, 'close');
    await system.stop();
    await etcd.stop();
  });

  it('find their labels and all requesters in the events of a backup that two requests share', async () => {
    await callApi(system, 'POST', '/v1/clusters/payments-1/backups', {
      body: { labels: { pipeline: '4711' } },
    });
    const joining = { cluster: 'payments-1', requestedBy: 'bob', labels: { why: 'upgrade' } };
    const { request } = await requestBackup(system.redis, joining);
    await pollUntil(async () => (await listEvents()).some(({ data }) => 'joined' in data && data.joined));
    await system.runAll(['snapshot-worker', 'chunk-worker', 'storage-writer']);
    ({ snapshot } = await waitForBackup(system.redis, request));
    await pollUntil(async () => (await listEvents()).some(({ type }) => type === 'copy.completed'));

    const events = (await listEvents()).filter(({ subject }) => subject === 'payments-1');
    expect(events.map(({ type }) => type)).toEqual(
      expect.arrayContaining(['cluster.registered', 'backup.started', 'backup.committed', 'copy.completed']),
    );
    for (const event of events)
      expect(event).toMatchObject({ data: { clusterLabels: { team: 'payments' } } });
    const [, ...afterFirstRequest] = events.filter(({ type }) => type.startsWith('backup.'));
    for (const event of afterFirstRequest)
      expect(event).toMatchObject({
        data: {
          labels: { pipeline: '4711', why: 'upgrade' },
          requesters: ['test', 'bob'],
          trigger: 'joined' in event.data ? 'queue' : 'api',
        },
      });
  });

  it('are named in the audit report, which is read from the store alone', async () => {
    const report = await runJson<object>([
      'audit',
      '--cluster',
      'payments-1',
      ...storeArguments(system.stores['main']!),
    ]);
    for (const actor of ['test', 'bob'])
      expect(JSON.stringify(report)).toMatch(
        new RegExp(`"actor":"${actor}"[^}]*"action":"backup"[^}]*"${snapshot}"`),
      );
  });

  it('consume their events with a NestJS processor', async () => {
    expect(text(PAGE)).toContain(text('test/e2e/support/services/payments.processor.ts'));
    nestApp = await NestFactory.createApplicationContext(
      {
        // eslint-disable-next-line @typescript-eslint/no-extraneous-class -- Nest knows a module by its class
        module: class PaymentsModule {},
        imports: [
          BullModule.forRoot({ connection: { url: getRedisUrl('payments') } }),
          BullModule.registerQueue({ name: 'payments' }),
        ],
        providers: [PaymentsProcessor],
      },
      // oxlint-disable-next-line typescript/no-unsafe-class-instance-assignment -- Nest's options are a plain object
      { logger: false },
    );
    await backUp(clientOf(system), 'search-1');
    const queue = new Queue('payments', { connection: system.redis.client });
    await pollUntil(async () => (await queue.getCompletedCount()) > 0);
    expect(await queue.getJobs()).toMatchObject([{ name: 'backup.committed', returnvalue: snapshot }]);
    await queue.close();
  });

  it('consume their events with BullMQ for Python', async () => {
    expect(text(PAGE)).toContain('](../examples/consume_events.py)');
    python = spawn(programs['python']!, [inRepository('docs/examples/consume_events.py')], {
      env: { ...process.env, REDIS_URL: getRedisUrl('search') },
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    const [line] = (await once(createInterface(python.stdout!), 'line')) as [string];
    expect(line).toBe("backup.committed search-1 ['test']");
  });

  it('can neither read nor list the keys of the services or of each other', async () => {
    const team = connectRedis({ url: getRedisUrl('search') });
    const commands = [
      ['XLEN', keys.events(system.redis.prefix)],
      ['LLEN', 'bull:payments:wait'],
      ['EVAL', "return redis.call('LLEN', 'bull:payments:wait')", '0'],
      ['SCAN', '0'],
      ['KEYS', '*'],
    ] as const;
    for (const [name, ...words] of commands)
      await expect(team.client.call(name, ...words)).rejects.toThrow(/NOPERM|ACL|can't access/);
    await team.close();
  });

  it('can set neither a label of their cluster nor a marker of the product in a request', async () => {
    const labels = {
      reason: 'upgrade',
      team: 'search',
      'recovered-from': 'cp1',
      'before-write-back-to': '7',
      'etcd-kloset/extra-base': 'true',
      'etcd-kloset.io/declared-by': 'controller',
    };
    const throughApi = await backUp(clientOf(system), 'payments-1', { labels });
    const { request } = await requestBackup(system.redis, {
      cluster: 'payments-1',
      labels,
      requestedBy: 'follower',
    });
    for (const { snapshot: id } of [throughApi, await waitForBackup(system.redis, request)]) {
      const shown = await runJson([
        'show',
        id,
        '--cluster',
        'payments-1',
        ...storeArguments(system.stores['main']!),
      ]);
      expect(shown).toMatchObject({ keepForMs: 7 * DAY_MS, request: { labelKeys: ['reason'] } });
      expect(shown).toHaveProperty('labels', { reason: 'upgrade', team: 'payments' });
    }
  });

  it('get a test event from the command line', async () => {
    const { code, stdout } = await runCommand([
      'services',
      'notify',
      'payments',
      '--config',
      system.configFile,
    ]);
    expect([code, stdout]).toEqual([0, 'sent    payments\n']);
  });
});
