/* The central services know these clusters only from the store. One has a host's units, and one its own services. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { type CloudEvent, keys, requestBackup } from '@etcd-kloset/jobs/internal';
import { describeWith, EtcdCluster, requireEtcd, requireRedis, temporaryFolder } from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';
import { runCommand, runJson } from '../support/command.ts';
import { backupThroughApi, callApi, committed, getJson } from '../support/services/api-calls.ts';
import { storeArguments } from '../support/services/test-store.ts';
import { TestSystem } from '../support/services/test-system.ts';

const folder = temporaryFolder();

await describeWith(
  Promise.all([requireRedis(), requireEtcd()]),
  'a cluster that backs itself up',
  ([redisServer, tools]) => {
    let etcd: EtcdCluster;
    let central: TestSystem;
    let local: TestSystem;
    let onHost: NodeJS.ProcessEnv;

    beforeAll(async () => {
      etcd = await EtcdCluster.start();
      central = await TestSystem.start({
        redisServer,
        stores: ['main', 'copy'],
        places: {
          main: { url: path.join(folder, 'main'), configuration: { replicateTo: ['copy'] } },
          copy: {
            url: path.join(folder, 'copy'),
            like: 'main',
            configuration: { maintenance: { paused: true } },
          },
        },
        configuration: {
          api: { storeScan: '10s' },
          workers: { drill: { etcd: tools.etcd, etcdutl: tools.etcdutl } },
        },
      });
      const { writerKeyFile, identityFile } = central.stores['main']!;
      local = await TestSystem.start({
        redisServer,
        stores: ['main'],
        places: {
          main: {
            url: path.join(folder, 'unused'),
            configuration: { url: path.join(folder, 'main'), writerKeyFile, identityFile },
          },
        },
        configuration: {
          api: { storeScan: '10s' },
          clusters: { chart: { store: 'main', endpoints: [...etcd.endpoints] } },
        },
      });
      writeFileSync(
        path.join(folder, 'setup.json'),
        JSON.stringify({ role: 'member', name: 'cp1', retention: [], channels: [] }),
      );
      onHost = {
        ETCD_KLOSET_HOST_CONFIG: folder,
        STATE_DIRECTORY: folder,
        ETCD_KLOSET_STORE: path.join(folder, 'main'),
        ETCD_KLOSET_CLUSTER: 'hosts',
        ETCD_KLOSET_ENDPOINTS: etcd.endpoints.join(),
        ETCD_KLOSET_WRITER_KEY_FILE: writerKeyFile,
        ETCD_KLOSET_LABEL: 'site=berlin',
      };
      await runJson(['backup'], onHost);
      await Promise.all([
        central.run('embedded', { ETCD_KLOSET_STATE: path.join(folder, 'central') }),
        local.runAll(['api', 'snapshot-worker', 'chunk-worker', 'storage-writer']),
      ]);
      await backupThroughApi(local, 'chart');
      await pollUntil(
        async () => (await getJson<{ items: unknown[] }>(central, '/v1/clusters')).items.length === 2,
        { intervalMs: 500 },
      );
    });
    afterAll(() => Promise.all([central.stop(), local.stop(), etcd.stop()]));

    async function listEventTypes(field: string, value: string): Promise<string[]> {
      return (await central.redis.client.xrange(keys.events(central.redis.prefix), '-', '+'))
        .map(([, fields]) => JSON.parse(fields[5]!) as CloudEvent)
        .filter(({ data }) => (data as Record<string, unknown>)[field] === value)
        .map(({ type }) => type);
    }

    async function answerOnHost(variables: NodeJS.ProcessEnv = {}): Promise<void> {
      await pollUntil(
        async () =>
          (await runCommand(['run-unit', 'status'], { ...onHost, ...variables })).stderr.includes(
            'has requested a backup',
          ),
        { intervalMs: 500 },
      );
    }

    it('answers the API from its status unit, with the last write and the usual events', async () => {
      const revision = await (await etcd.createClient()).put('/before', 'the request');
      const body = { labels: { reason: '--attach=/etc/passwd', site: 'elsewhere' } };
      const response = await callApi(central, 'POST', '/v1/clusters/hosts/backups', { body });
      const { job } = (await response.json()) as { job: { id: string } };
      await answerOnHost();
      const { snapshot } = await committed(central, job.id);
      expect(await runJson(['show', snapshot, ...storeArguments(central.stores['main']!)])).toMatchObject({
        revision: Number(revision),
        proof: 'proven',
        labels: { reason: '--attach=/etc/passwd', site: 'berlin' },
        attachments: [],
      });
      expect((await listEventTypes('backup', job.id)).sort()).toEqual([
        'backup.committed',
        'backup.requested',
        'backup.started',
      ]);
    });

    it("fails a request from the queue with the host's error", async () => {
      const { request } = await requestBackup(central.redis, { cluster: 'hosts' });
      await answerOnHost({ ETCD_KLOSET_ATTACH: path.join(folder, 'no-such-file') });
      await expect(committed(central, request)).rejects.toThrow(/backup\.host-failed.*no-such-file/);
      await pollUntil(async () => (await listEventTypes('backup', request)).includes('backup.failed'));
    });

    it('answers from its own services', async () => {
      const revision = await (await etcd.createClient()).put('/before', 'another request');
      expect(await backupThroughApi(central, 'chart')).toMatchObject({
        revision: Number(revision),
        proof: 'proven',
      });
    });

    it('is drilled, replicated and maintained by the central services', async () => {
      await pollUntil(async () => {
        const types = await listEventTypes('cluster', 'hosts');
        return types.includes('drill.passed') && types.includes('copy.completed');
      });
      expect((await runCommand(['run-unit', 'maintenance'], onHost)).stderr).toContain(
        'no maintenance is due',
      );
    });

    it('replicates from its hosts if backup.env names a target', async () => {
      const target = path.join(folder, 'offsite');
      await runJson(['init', target, '--copy-keys-from', path.join(folder, 'main')]);
      const runUnit = () => runCommand(['run-unit', 'maintenance'], { ...onHost, ETCD_KLOSET_TO: target });
      expect(await runUnit()).toMatchObject({
        code: 0,
        stdout: expect.stringContaining('copied 2 snapshots') as string,
      });
      expect((await runUnit()).stderr).toContain('no maintenance is due');
    });

    it('is drilled by a machine that has the owner key', async () => {
      const variables = {
        ...onHost,
        ETCD_KLOSET_STORE: path.join(folder, 'own'),
        ETCD_KLOSET_WRITER_KEY_FILE: '',
        ETCD_KLOSET_KEY_FILE: path.join(folder, 'own.key'),
        ETCD_KLOSET_ETCD: tools.etcd,
        ETCD_KLOSET_ETCDUTL: tools.etcdutl,
      };
      await runJson([
        'init',
        variables.ETCD_KLOSET_STORE,
        '--generate-identity',
        variables.ETCD_KLOSET_KEY_FILE,
      ]);
      await runJson(['backup'], variables);
      expect(await runCommand(['run-unit', 'maintenance'], variables)).toMatchObject({
        code: 0,
        stderr: expect.stringContaining('drill of') as string,
      });
      expect((await runCommand(['run-unit', 'maintenance'], variables)).stderr).toContain(
        'no maintenance is due',
      );
    });
  },
);
