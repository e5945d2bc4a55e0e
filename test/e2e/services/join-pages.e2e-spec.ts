/* What Slack learns while the parts of a joined cluster fail. Each test continues the one before. */
import { rm } from 'node:fs/promises';
import { type components } from '@etcd-kloset/client';
import { ACCESS_ENTRY, appendWithDeadline, clusterByName } from '@etcd-kloset/kloset';
import { describeWith, EtcdCluster, isExtendedRun, requireEtcd, requireRedis } from '@etcd-kloset/testing';
import { Installation, MINUTE_MS, WORKERS } from '../support/monitoring/installation.ts';
import { JoinedCluster } from '../support/monitoring/joined-cluster.ts';
import { openAsOwner } from '../support/open-as-owner.ts';
import { backupThroughApi } from '../support/services/api-calls.ts';

type Job = components['schemas']['Job'];

const TIMEOUT_MS = 5 * MINUTE_MS;
/** A second test after this time confirms any failure of etcd. */
const STEP_MS = 130_000;
const UNKNOWN = 'etcd unavailable: state unknown';

await describeWith(Promise.all([requireRedis(), requireEtcd()]), 'the pages about a joined cluster', () => {
  let site: Installation;
  let cluster: JoinedCluster;
  let readCount = 0;

  const countLogged = (message: string): number =>
    site.system.services.flatMap(({ log }) => log).filter(({ msg }) => msg === message).length;
  const listProofs = async (): Promise<string[]> =>
    (await site.call<{ items: { proof: string }[] }>('GET', '/v1/snapshots?cluster=prod')).items.map(
      ({ proof }) => proof,
    );

  async function testEtcdAfter(ms: number): Promise<void> {
    const count = countLogged('etcd was tested.');
    await site.jump(ms);
    await site.until('the API tests etcd', () => countLogged('etcd was tested.') > count);
  }

  /** The clock advances only between the tests and the backups, so the result does not depend on their duration. */
  async function advanceUntil(
    what: string,
    condition: () => boolean | Promise<boolean>,
    stepMs = STEP_MS,
  ): Promise<void> {
    await site.until(what, async () => {
      await site.until('no backup runs', async () => (await site.readCluster()).status.running === undefined);
      await site.awaitRound();
      if (await condition()) return true;
      await testEtcdAfter(stepMs);
      return false;
    });
  }

  /** Expects that exactly these messages arrive next, in any order. */
  async function expectMessages(titles: readonly string[], stepMs?: number): Promise<void> {
    // After a jump of the clock, the workers look stopped until their next heartbeat.
    const listNew = (): string[] =>
      site.receivers
        .listTitles('slack')
        .filter((title) => !title.endsWith('No worker is running'))
        .slice(readCount);
    await advanceUntil(`Slack gets ${titles.join()}`, () => listNew().length >= titles.length, stepMs);
    expect(listNew().sort()).toEqual(titles.toSorted());
    readCount += titles.length;
  }

  async function startSite(): Promise<void> {
    site = new Installation();
    await site.start({ etcd: { members: 3, tls: 'mutual' } });
    cluster = new JoinedCluster(site);
    site.configure(({ api }) => (api.storeScan = '2s'));
    await site.run(['api', ...WORKERS]);
    await cluster.join();
  }

  beforeAll(startSite, TIMEOUT_MS);
  afterAll(() => site.stop());

  it(
    'are not sent for a restart of the relay, during which a backup and the follower wait for the jobs',
    async () => {
      await site.run(['follower']);
      await site.call('PATCH', '/v1/clusters/prod', { followSeconds: 1 });
      await site.awaitFollower();
      await cluster.stopJobs();
      await site.run(['api']);
      const { job } = await site.call<{ job: Job }>('POST', '/v1/clusters/prod/backups');
      const readJob = (): Promise<Job> => site.call('GET', `/v1/jobs/${job.id}`);
      await site.until(
        'the backup waits',
        async () => (await readJob()).error?.code === 'etcd.job-disconnected',
      );
      await testEtcdAfter(30_000);
      await cluster.startJobs([0]);
      await site.until(
        'one job is not enough',
        async () => (await readJob()).error?.message.includes('Too few') === true,
      );
      await cluster.startJobs();
      await site.until('the backup is committed', async () => (await readJob()).state === 'committed');
      await site.awaitFollower();
      expect(await listProofs()).not.toContain('unproven');
      await expectMessages([]);
    },
    TIMEOUT_MS,
  );

  it(
    'tell a disconnected job from a dead member',
    async () => {
      // The jumps of the clock would also be reported as a delay of the continuous backup.
      await site.stop();
      await startSite();
      await cluster.stopJobs([2]);
      await expectMessages(['[WARNING] Join job does not report'], 4 * MINUTE_MS);
      await site.etcd.members[2]!.stop();
      await expectMessages(['[RESOLVED] Join job does not report', '[WARNING] etcd member down']);
      expect(site.receivers.listBodies('slack').at(-1)).toContain(site.etcd.members[2]!.name);
    },
    TIMEOUT_MS,
  );

  it(
    "name a lost quorum, for which the survivor's data is stored once",
    async () => {
      await site.etcd.etcdctl(['put', '/last', 'write']);
      await site.etcd.members[1]!.stop();
      await expectMessages(['[CRITICAL] etcd unavailable: lost quorum']);
      await site.until('the data is stored', async () => (await listProofs()).includes('unproven'));
      await testEtcdAfter(MINUTE_MS);
      expect((await site.command(['get', 'latest', '/last', '--cluster', 'prod'])).stdout).toContain('write');
      expect(countLogged('A test of etcd has started a backup.')).toBe(1);

      await Promise.all([...site.etcd.members.slice(1).map((member) => member.start()), cluster.startJobs()]);
      await expectMessages(['[RESOLVED] etcd member down', '[RESOLVED] etcd unavailable: lost quorum']);
      expect((await site.readCluster()).status.newest).toMatchObject({ proof: 'proven' });
    },
    TIMEOUT_MS,
  );

  it(
    'name a member that has started a cluster of its own, while the others are backed up',
    async () => {
      const title = 'etcd member down: it runs another cluster';
      const member = site.etcd.members[0]!;
      const ownEtcd = await EtcdCluster.start({ tls: 'mutual' });
      site.own(ownEtcd);
      await Promise.all([cluster.stopJobs([0]), member.stop()]);
      await site.until('the others have a leader', () =>
        site.etcd.etcdctl(['put', '/after', 'the loss'], { member: 1 }).then(
          () => true,
          () => false,
        ),
      );
      cluster.writeHost(0, ownEtcd);
      await (await cluster.startJobs([0]))[0]!.waitForLog('still answers');
      await expectMessages([`[CRITICAL] ${title}`]);
      expect(site.receivers.listBodies('slack').at(-1)).toContain(`--rejoin ${member.name}`);
      expect(await backupThroughApi(site.system, 'prod')).toMatchObject({ proof: 'proven' });
      expect((await site.command(['get', 'latest', '/after', '--cluster', 'prod'])).stdout).toContain('loss');

      await Promise.all([cluster.stopJobs([0]), member.start(), ownEtcd.stop()]);
      cluster.writeHost(0);
      await (await cluster.startJobs([0]))[0]!.completeRound();
      await expectMessages([`[RESOLVED] ${title}`]);
    },
    TIMEOUT_MS,
  );

  it(
    'are not sent while a recorded recovery keeps the jobs away, whose return starts a backup',
    async () => {
      const { store, ring } = await openAsOwner(site.store);
      // The entry gets the time of the services, whose clock is ahead.
      store.storage.now = () => Promise.resolve(new Date(site.clock.now()));
      const record = { action: 'recover', detail: 'on new hosts' } as const;
      await appendWithDeadline(clusterByName(store, ring, 'prod'), ACCESS_ENTRY, record, 'team');
      await cluster.stopJobs();
      const hasHealth = async (status: string): Promise<boolean> =>
        (await site.readCluster()).status.health.status === status;
      await advanceUntil('the cluster is being recovered', () => hasHealth('starting'));
      await cluster.startJobs();
      await advanceUntil('the cluster is healthy', () => hasHealth('healthy'), 30_000);
      await expectMessages([]);
    },
    TIMEOUT_MS,
  );

  it(
    'say that the state is unknown while all jobs are silent, until a backup shows that the data is lost',
    async () => {
      await cluster.stopJobs();
      await expectMessages([`[CRITICAL] ${UNKNOWN}`]);
      expect(await site.listProblems()).toMatchObject([
        { command: 'etcd-kloset recover --api https://backups.example.net --cluster prod' },
      ]);

      await Promise.all(site.etcd.members.map((member) => member.stop()));
      await Promise.all(site.etcd.members.map((member) => member.removeData()));
      await Promise.all(site.etcd.members.map((member) => member.start()));
      await cluster.startJobs();
      await expectMessages([`[RESOLVED] ${UNKNOWN}`, '[CRITICAL] etcd lost its data']);
    },
    TIMEOUT_MS,
  );

  // The test of `keys rotate` in tunnel-keys.e2e-spec.ts waits for the same problem and its end.
  if (isExtendedRun())
    it(
      'ask for the new manifest after a rotation of the keys, until it is applied',
      async () => {
        const { writerKeyFile } = site.store;
        await site.command(['keys', 'rotate']);
        await rm(writerKeyFile);
        await site.command(['keys', 'writer', '--output', writerKeyFile]);
        await Promise.all((['api', ...WORKERS] as const).map((service) => site.run([service])));
        const isOpen = async (): Promise<boolean> =>
          (await site.listProblems()).some(
            ({ code, endedAt }) => code === 'join.outdated' && endedAt === undefined,
          );
        await site.until('the manifest is outdated', isOpen);
        await cluster.applyManifest();
        await site.until('the manifest is current', async () => !(await isOpen()));
      },
      TIMEOUT_MS,
    );
});
