/*
 * Runs the commands of the chapters for a fleet as they are printed, apart from the addresses. Each test continues the one
 * before. The commands that need Kubernetes or a host run in test/cluster.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { type ConfigurationInput } from '@etcd-kloset/platform';
import {
  describeWith,
  EtcdCluster,
  needs,
  requireEtcd,
  requireRedis,
  run,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';
import { parse, stringify } from 'yaml';
import { readPrintedValues } from '../../shipping/support/manual-values.ts';
import { inRepository, listShellBlocks, text } from '../../shipping/support/repository.ts';
import { PROGRAM } from '../support/command.ts';
import { getJson } from '../support/services/api-calls.ts';
import { TestSystem } from '../support/services/test-system.ts';
import { expectTranscript } from '../support/transcript.ts';

const CLUSTERS_PAGE = 'docs/reference/register-by-hand.md';
const REQUESTS_PAGE = 'docs/services/request-backups.md';
const WATCH_PAGE = 'docs/monitoring.md';
const WORKSTATION_PAGE = 'docs/services/workstation.md';
const home = temporaryFolder();
const inHome = (name: string): string => path.join(home, name);

await describeWith(
  Promise.all([requireEtcd(), requireRedis()]),
  'the chapters for a fleet',
  ([, redisServer]) => {
    const withPrograms = needs({ program: 'curl' }, { program: 'jq' });
    const [defineFunction] = /^kloset\(\).*\n/m.exec(text(WATCH_PAGE))!;
    let etcd: EtcdCluster;
    let system: TestSystem;
    let env: NodeJS.ProcessEnv;

    async function runBlock(block: string): Promise<string> {
      const script = `etcd-kloset() { '${process.execPath}' '${PROGRAM}' "$@" 2>&1; }\n${defineFunction}${block}`;
      return (await run('bash', ['-eo', 'pipefail', '-c', script], { cwd: home, env })).stdout;
    }

    /** Gives the services the API key and the queue of the printed values. */
    function applyValues(hash: string): void {
      const { config } = readPrintedValues();
      const configuration = parse(readFileSync(system.configFile, 'utf8')) as Required<ConfigurationInput>;
      writeFileSync(inHome('redis-url'), system.redisServer.url);
      const keys = [...configuration.api.keys!, { ...config.api.keys.at(-1), hash }];
      const webhooks = [{ ...config.webhooks.at(-1), urlFile: inHome('redis-url') }];
      writeFileSync(
        system.configFile,
        stringify({ ...configuration, api: { ...configuration.api, keys }, webhooks }),
      );
    }

    beforeAll(async () => {
      etcd = await EtcdCluster.start({ tls: 'mutual' });
      await etcd.etcdctl(['put', 'order', 'paid']);
      // As in the chart, the services do not have the owner key.
      const places = { main: { url: inHome('store'), configuration: { identityFile: undefined } } };
      system = await TestSystem.start({ redisServer, stores: ['main'], places });
      cpSync(system.stores['main']!.identityFile, inHome('etcd-owner.key'));
      mkdirSync(inHome('prod'));
      cpSync(etcd.certificates!.ca, inHome('prod/ca.crt'));
      cpSync(etcd.clientCertificate!.cert, inHome('prod/healthcheck-client.crt'));
      cpSync(etcd.clientCertificate!.key, inHome('prod/healthcheck-client.key'));
      env = {
        PATH: `${path.dirname(process.execPath)}:${process.env['PATH']!}`,
        HOME: home,
        STORE: inHome('store'),
        KLOSET_API: `${system.apiUrl}/v1`,
        KLOSET_KEY: system.apiKey,
      };
      await runBlock(listShellBlocks('docs/services/kubernetes.md')[1]!.split('\n')[2]!);
      applyValues((JSON.parse(readFileSync(inHome('ci-key.json'), 'utf8')) as { hash: string }).hash);
      await system.runAll(['api', 'snapshot-worker', 'chunk-worker', 'storage-writer']);
    });
    afterAll(async () => {
      await system.stop();
      await etcd.stop();
    });

    withPrograms.it('register a cluster with its certificates, and back it up', async () => {
      const [, define, testConnection, register] = listShellBlocks(CLUSTERS_PAGE);
      await runBlock(define!.replace(/endpoints: .*\]/, `endpoints: ${JSON.stringify(etcd.endpoints)}`));
      expectTranscript(CLUSTERS_PAGE, 'connection', await runBlock(testConnection!));
      expectTranscript(CLUSTERS_PAGE, 'backup', await runBlock(register!));
    });

    withPrograms.it("request a backup with the team's key, and receive its event", async () => {
      const [setVariables, request, consume] = listShellBlocks(REQUESTS_PAGE);
      const gate = setVariables!.replace('https://backups.example.net', system.apiUrl) + request!;
      expect(await runBlock(gate)).toMatch(/^\d{8}t\d{9}z-[0-9a-f]{8}\n$/);
      symlinkSync(inRepository('node_modules'), inHome('node_modules'));
      cpSync(inRepository('docs/examples/consume-events.mjs'), inHome('consume-events.mjs'));
      const command = consume!.replace(/redis:[^']*/, system.redisServer.url);
      const worker = spawn('bash', ['-c', `exec env ${command}`], {
        cwd: home,
        env,
        stdio: ['ignore', 'pipe', 'inherit'],
      });
      const closed = once(worker, 'close');
      let output = '';
      for await (const line of createInterface({ input: worker.stdout })) {
        output += `${line}\n`;
        if (line.includes('"ci"')) worker.kill('SIGINT');
      }
      await closed;
      expectTranscript(REQUESTS_PAGE, 'consumer', output);
    });

    withPrograms.it('prepare a workstation that needs only --cluster', async () => {
      const [saveSheet, remember, restore] = listShellBlocks(WORKSTATION_PAGE);
      await runBlock(saveSheet! + remember!);
      expect(readFileSync(inHome('recovery-sheet-prod.txt'), 'utf8')).toContain(
        `--store ${inHome('store')} `,
      );
      expectTranscript(WORKSTATION_PAGE, 'restore', await runBlock(restore!), { [home]: '/home/ann' });
    });

    withPrograms.it('show the failure of a cluster as a problem, until it is retired', async () => {
      const [, listProblems, addBroken, retire] = listShellBlocks(WATCH_PAGE);
      const isReported = async (): Promise<boolean> => (await runBlock(listProblems!)).includes('"broken"');
      await runBlock(addBroken!);
      // The failure is confirmed after minutes, and each run of the block starts several programs.
      await pollUntil(
        async () =>
          (await getJson<{ items: { clusters: string[] }[] }>(system, '/v1/problems')).items.some(
            ({ clusters }) => clusters.includes('broken'),
          ),
        { intervalMs: 1000 },
      );
      await pollUntil(isReported, { intervalMs: 3000 });
      await runBlock(retire!);
      await pollUntil(async () => !(await isReported()), { intervalMs: 3000 });
    });
  },
);
