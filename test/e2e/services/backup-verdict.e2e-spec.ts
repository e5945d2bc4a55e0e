import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { backupCluster } from '@etcd-kloset/backup';
import { runBackupWithApi } from '@etcd-kloset/controller/testing';
import { type CloudEvent, followBackup } from '@etcd-kloset/jobs/internal';
import { EXTRA_BASE_LABELS, openStore, readCredentialRing, type SnapshotSummary } from '@etcd-kloset/kloset';
import { openStorage } from '@etcd-kloset/storage';
import { describeWith, EtcdCluster, requireEtcd, requireRedis, temporaryFolder } from '@etcd-kloset/testing';
import { KEY, type Situation, SITUATIONS, VALUE } from '../support/backup-situations.ts';
import { runCommand, runJson } from '../support/command.ts';
import { confirmOpenIncidents } from '../support/confirm-open-incidents.ts';
import { getJson } from '../support/services/api-calls.ts';
import { storeArguments } from '../support/services/test-store.ts';
import { TestSystem } from '../support/services/test-system.ts';

const folder = temporaryFolder();
const SNAPSHOT_ID = /\d{8}t\d{9}z-[0-9a-f]{8}/;
const GATE_CODES = {
  'backup.not-proven': 'job.unverified',
  'backup.mismatch': 'job.unverified',
  'backup.after-data-loss': 'job.after-data-loss',
};

await describeWith(Promise.all([requireEtcd('3.5'), requireRedis()]), 'a backup', ([, redisServer]) => {
  let etcds: Record<Situation['members'], EtcdCluster>;
  let system: TestSystem;

  beforeAll(async () => {
    etcds = { 1: await EtcdCluster.start(), 3: await EtcdCluster.start({ members: 3 }) };
    const clusters = Object.fromEntries(
      SITUATIONS.map(({ cluster, members, proof }) => [
        cluster,
        // A definition of an earlier release has `requireProof: false`, which accepts nothing.
        { store: 'main', endpoints: etcds[members].endpoints, requireProof: false, ...(proof && { proof }) },
      ]),
    );
    system = await TestSystem.start({ redisServer, stores: ['main'], configuration: { clusters } });
    await system.runAll(['api', 'snapshot-worker', 'chunk-worker', 'storage-writer']);
    const settings = { role: 'member', name: 'cp1', retention: [], channels: [] };
    writeFileSync(path.join(folder, 'setup.json'), JSON.stringify(settings));
  });
  afterAll(() => Promise.all([system.stop(), etcds[1].stop(), etcds[3].stop()]));

  const asOwner = (cluster: string): string[] => [
    ...storeArguments(system.stores['main']!),
    '--cluster',
    cluster,
  ];

  async function storeEarlierSnapshot(cluster: string, { endpoints }: EtcdCluster): Promise<SnapshotSummary> {
    const { folder: url, writerKeyFile } = system.stores['main']!;
    const storage = await openStorage(url);
    const ring = await readCredentialRing(writerKeyFile, 'writer', () => undefined);
    const options = { ring, cluster, connection: { endpoints }, labels: EXTRA_BASE_LABELS };
    return backupCluster({ ...options, store: openStore(storage) }).finally(() => storage.close());
  }

  async function listCriticalIncidents(cluster: string): Promise<string[]> {
    const { stdout } = await runCommand(['status', ...asOwner(cluster), '--json']);
    const { problems } = JSON.parse(stdout) as {
      problems: { code: string; severity: string; causedBy?: string | null }[];
    };
    return problems.flatMap(({ code, severity, causedBy }) =>
      severity === 'critical' && !causedBy ? code : [],
    );
  }

  describe.each(SITUATIONS.map((situation) => [situation.title, situation] as const))(
    'of %s',
    (_, situation) => {
      const { cluster, members, proof = 'all', failure, problem, says = '' } = situation;
      // The host has a name of its own, because another interface's snapshot would make its backup unnecessary.
      const hostCluster = `${cluster}-host`;
      const outcome = failure === undefined ? 'succeeds' : `fails with ${failure}`;
      const buildEnvironment = (name: string): NodeJS.ProcessEnv => ({
        ETCD_KLOSET_STORE: system.stores['main']!.folder,
        ETCD_KLOSET_WRITER_KEY_FILE: system.stores['main']!.writerKeyFile,
        ETCD_KLOSET_CLUSTER: name,
        ETCD_KLOSET_ENDPOINTS: etcds[members].endpoints.join(),
        ETCD_KLOSET_PROOF: proof,
      });

      beforeAll(() =>
        situation.arrange?.({
          etcd: etcds[members],
          async backUp() {
            await storeEarlierSnapshot(hostCluster, etcds[members]);
            return storeEarlierSnapshot(cluster, etcds[members]);
          },
          async confirm() {
            for (const name of [cluster, hostCluster])
              await confirmOpenIncidents((...words) => runJson([...words, ...asOwner(name)]));
          },
        }),
      );

      it(`${outcome} in the command line`, async () => {
        const { code, stdout, stderr } = await runCommand(['backup', '--json'], buildEnvironment(cluster));
        const { snapshot } = JSON.parse(stdout) as { snapshot: string };
        expect({ code, stderr }).toEqual({
          code: failure === undefined ? 0 : 3,
          stderr: expect.stringMatching(failure === undefined ? says : `"${failure}".*${snapshot}`) as string,
        });
      });

      it(`${outcome} in a host's unit, which takes one snapshot per interval and reports one problem at most`, async () => {
        const onHost = {
          ...buildEnvironment(hostCluster),
          ETCD_KLOSET_HOST_CONFIG: folder,
          STATE_DIRECTORY: folder,
        };
        const readHour = (): number => new Date().getUTCHours();
        const hour = readHour();
        const first = await runCommand(['run-unit', 'backup'], onHost);
        const snapshot = SNAPSHOT_ID.exec(first.stdout)?.[0];
        const second = await runCommand(['run-unit', 'backup'], onHost);
        const code = failure === undefined ? 0 : 1;
        expect([first, second]).toMatchObject([{ code }, { code }]);
        expect(first.stderr.includes(`failed: snapshot ${snapshot!} is stored`)).toBe(failure !== undefined);
        expect(second.stderr.includes(`this interval is ${snapshot!}`) || readHour() !== hour).toBe(true);
        expect(await listCriticalIncidents(hostCluster)).toEqual(problem === undefined ? [] : [problem]);
      });

      it(`${outcome} in a BackupRun, its job, its final event and the gate`, async () => {
        const run = await runBackupWithApi(system.apiUrl, system.apiKey, cluster);
        const { snapshot, job } = run;
        expect(snapshot).toMatch(SNAPSHOT_ID);
        expect([run.phase, run.error?.code]).toEqual([
          failure === undefined ? 'Complete' : 'Failed',
          failure,
        ]);
        expect(await getJson(system, `/v1/jobs/${job!}`)).toMatchObject({
          state: failure === undefined ? 'committed' : 'failed',
          attempts: { made: 1 },
          result: { snapshot },
        });
        const events: CloudEvent[] = [];
        for await (const event of followBackup(system.redis, job!)) events.push(event);
        expect(events.at(-1)).toMatchObject(
          failure === undefined
            ? { type: 'backup.committed', data: { result: { snapshot } } }
            : { type: 'backup.failed', data: { snapshot, error: { code: failure } } },
        );
        expect(events.some(({ type }) => type === 'backup.mismatch')).toBe(problem === 'etcd.corrupt');
        const headers = { authorization: `Bearer ${system.apiKey}` };
        const gate = await fetch(`${system.apiUrl}/v1/jobs/${job!}?wait=60`, { headers });
        const answer = await gate.text();
        expect([gate.status, (JSON.parse(answer) as { code?: string }).code]).toEqual(
          failure === undefined ? [200, undefined] : [409, GATE_CODES[failure]],
        );
        expect(answer).toContain(snapshot);
      });
    },
  );

  it('that follows a data loss leads to commands that work with the same API key file', async () => {
    const keyFile = path.join(folder, 'api.key');
    writeFileSync(keyFile, system.apiKey, { mode: 0o600 });
    const findWords = (output: string, name: string): string[] =>
      new RegExp(`^ +etcd-kloset (${name} .*)$`, 'm').exec(output)![1]!.split(' ');
    const access = ['--api', system.apiUrl, '--cluster', 'single', '--api-key-file', keyFile];
    const backup = await runCommand(['backup', ...access]);
    const status = await runCommand(findWords(backup.stderr, 'status'));
    for (const { stderr } of [backup, status])
      expect(await runCommand([...findWords(stderr, 'confirm'), '--dry-run'])).toMatchObject({
        code: 0,
        stdout: expect.stringContaining('new-cluster/') as string,
      });
  });

  it("has the majority's data if the member that was read first is corrupt", async () => {
    expect((await runCommand(['get', 'latest', KEY, ...asOwner('outvoted')])).stdout).toContain(VALUE);
  });

  it('is repeated within its interval once the quorum is back', async () => {
    const { folder: store, writerKeyFile } = system.stores['main']!;
    await Promise.all(etcds[3].members.filter(({ running }) => !running).map((member) => member.start()));
    const { code } = await runCommand(['run-unit', 'backup'], {
      ETCD_KLOSET_STORE: store,
      ETCD_KLOSET_WRITER_KEY_FILE: writerKeyFile,
      ETCD_KLOSET_CLUSTER: 'cut-off-host',
      ETCD_KLOSET_ENDPOINTS: etcds[3].endpoints.join(),
      ETCD_KLOSET_HOST_CONFIG: folder,
      STATE_DIRECTORY: folder,
    });
    expect(code).toBe(0);
  });

  it.each([
    [
      'is unverified',
      'degraded',
      3,
      () => [...asOwner('degraded'), '--only-endpoints'],
      'it is not verified',
    ],
    [
      'follows a data loss',
      'single',
      1,
      () => ['--api', system.apiUrl, '--cluster', 'single'],
      'it lacks the data',
    ],
  ] as const)('that %s does not stop a write-back', async (_, cluster, members, getOptions, doubt) => {
    const [first] = await runJson<{ snapshot: string }[]>(['snapshots', ...asOwner(cluster)]);
    const client = await etcds[members].createClient();
    await client.delete(KEY);
    const target = ['--endpoints', etcds[members].endpoints.at(-1)!, '--target-cluster', cluster, '--yes'];
    const env = { ETCD_KLOSET_API_KEY: system.apiKey };
    expect(
      await runCommand(['write-back', first!.snapshot, KEY, ...getOptions(), ...target], env),
    ).toMatchObject({
      code: 0,
      stderr: expect.stringContaining(`is stored, but ${doubt}`) as string,
    });
    expect((await client.range(KEY)).kvs).toHaveLength(1);
  });
});
