import { spawn } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  describeWith,
  reserveFreePorts,
  type Reaper,
  requireEtcd,
  run,
  startReaper,
  withoutEtcdVariables,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { type CommandResult, runUntilOutput, runCommand, runJson, startCommand } from './support/command.ts';
import { SimulatedHost } from './support/hosts/simulated-host.ts';

const folder = temporaryFolder();

await describeWith(requireEtcd(), 'recover', (tools) => {
  let reaper: Reaper;
  let owner: string[];
  let hosts: [SimulatedHost, SimulatedHost, SimulatedHost];
  let snapshot: string;
  let revision: number;

  const words = (host: SimulatedHost, ...more: string[]): string[] => [
    ...['recover', ...more, ...owner, '--host-root', host.root],
  ];
  const recover = (host: SimulatedHost, ...more: string[]): Promise<CommandResult> =>
    runCommand(words(host, ...more), host.environment);
  /** Runs a recovery that must succeed, and returns its standard error. */
  const recovered = async (host: SimulatedHost, ...more: string[]): Promise<string> => {
    const { code, stderr } = await recover(host, ...more, '--yes');
    if (code !== 0) throw new Error(`recover ended with ${code ?? 'a signal'}:\n${stderr}`);
    return stderr;
  };

  const etcdctl = async (host: SimulatedHost, ...more: string[]): Promise<string> => {
    const { stdout } = await run(tools.etcdctl, ['--endpoints', host.endpoint, ...more], {
      env: { ...withoutEtcdVariables(process.env), ETCDCTL_API: '3' },
    });
    return stdout;
  };

  /** Retries as kubeadm does: etcd refuses a membership change until the members are connected and in sync. */
  const changeMembers = async (host: SimulatedHost, ...change: string[]): Promise<string> => {
    for (const until = Date.now() + 60_000; ;) {
      try {
        return await etcdctl(host, 'member', ...change);
      } catch (error) {
        if (Date.now() > until || !/unhealthy cluster|in sync with leader/.test(String(error))) throw error;
        await sleep(500);
      }
    }
  };

  beforeAll(async () => {
    reaper = startReaper(folder);
    const ports = await reserveFreePorts(6);
    const members = [1, 2, 3].map((n) => ({
      name: `node-${n}`,
      clientPort: ports[2 * n - 2]!,
      peerPort: ports[2 * n - 1]!,
    }));
    // As with kubeadm, each manifest lists only the members that existed when its host joined.
    const joined: SimulatedHost[] = [];
    for (const [at, member] of members.entries()) {
      const urls = members.map(({ name, peerPort }) => `${name}=http://127.0.0.1:${peerPort}`);
      // kubeadm adds a learner and promotes it, which etcd 3.5.16 does not record in its database.
      const learner = ['add', member.name, '--learner', `--peer-urls=${urls[at]!.split('=')[1]!}`];
      const added = at === 0 ? undefined : await changeMembers(joined[0]!, ...learner);
      const root = path.join(folder, member.name);
      mkdirSync(root);
      const host = new SimulatedHost(
        at === 2 ? 'systemd' : 'kubeadm',
        root,
        member,
        urls.slice(0, at + 1).join(','),
        {
          tools,
          reaper,
          flags: at === 0 ? [] : ['--initial-cluster-state=existing'],
        },
      );
      joined.push(host);
      if (added !== undefined)
        await changeMembers(joined[0]!, 'promote', /Member +(\w+) added/.exec(added)![1]!);
      await host.get('a');
    }
    hosts = joined as unknown as typeof hosts;
    const identity = path.join(folder, 'identity.txt');
    const store = path.join(folder, 'store');
    owner = ['--store', store, '--key-file', identity];
    await runJson(['init', store, '--generate-identity', identity]);
    for (let i = 0; i < 20; i++) await hosts[0].put(`/registry/configmaps/default/${i}`, 'good');
    ({ snapshot, revision } = await runJson<{ snapshot: string; revision: number }>([
      ...['backup', ...owner, '--cluster', 'prod', '--endpoints', hosts[0].endpoint],
      ...['--attach-preset', 'kubeadm', '--attach-root', hosts[0].root],
    ]));
    await hosts[0].put('/registry/configmaps/default/0', 'bad');
    await hosts[0].put('/registry/configmaps/default/late', 'late');
  });
  afterAll(async () => {
    await Promise.all(hosts.map((host) => host.remove()));
    reaper.cancelCleanup();
  });

  it('shows both sources and every step, and changes nothing without confirmation', async () => {
    const [one, two, three] = hosts;
    await Promise.all([two.switchOff(), three.switchOff()]);
    const undecided = await recover(one, '--yes');
    expect(undecided).toMatchObject({ code: 1, stdout: '' });
    expect(undecided.stderr).toMatch(
      /From this member: revision \d+.*\n +etcd-kloset recover --from-member /,
    );
    expect(undecided.stderr).toMatch(
      /From the newest stored write: .*2 keys changed.*\n +etcd-kloset recover latest /,
    );

    const asked = await recover(one, snapshot);
    expect(asked).toMatchObject({ code: 1, stdout: '' });
    expect(asked.stderr).toMatch(
      /What will be done on this host:\n\s+1\. restore [\s\S]*stop etcd[\s\S]*nothing is deleted/,
    );
    expect(asked.stderr).toContain('--yes');
    expect(asked.stderr).toContain('a new cluster of node-1, node-2, node-3\n');
    const earlier = await recover(one, '--revision', String(revision - 1));
    expect(earlier.stderr).toContain(
      `Restore point: revision ${revision - 1}, verified. Later writes are lost: 3 keys changed.`,
    );
    // The command has chosen its source, so there is no menu.
    expect(earlier.stderr).not.toContain('From this member');
    // An environment variable cannot confirm a recovery.
    const variable = await runCommand(words(one, snapshot), { ...one.environment, ETCD_KLOSET_YES: '1' });
    expect(variable.code).toBe(1);
    expect(one.isRunning).toBe(true);
    expect(existsSync(path.join(one.root, 'var/lib/etcd-kloset'))).toBe(false);
  });

  it('resumes after an interruption at each step, and the host that completes the quorum compares the data', async () => {
    const [one, two] = hosts;
    // The other hosts get the revision from the plan.
    const earlier = ['--revision', String(revision - 1)];
    // On most hosts the tool is in etcd's container, and disappears when that stops.
    const container = spawn('sleep', ['600'], { stdio: 'ignore' });
    const tool = ['--etcdutl', `/proc/${container.pid!}/root${tools.etcdutl!}`];
    // Each run is interrupted when the next step begins, so every step is once the last finished one.
    let steps = 0;
    const isCutOffAt = (step: number, ...more: string[]): Promise<boolean> =>
      runUntilOutput(`step ${step} of `, words(one, 'latest', ...earlier, ...more, '--yes'), one.environment);
    while (await isCutOffAt(steps + 1, ...(steps <= 1 ? tool : []))) {
      if (steps === 1) container.kill();
      steps += 1;
    }
    expect(steps).toBeGreaterThan(6);
    const plan = path.join(one.root, 'var/lib/etcd-kloset/etcd-recovery-plan.txt');
    expect(readdirSync(path.join(one.root, 'etc/kubernetes/manifests')).sort()).toEqual([
      'etcd.yaml',
      'kube-apiserver.yaml',
    ]);

    two.switchOn();
    expect(await recovered(two, '--recovery-plan', plan)).toMatch(
      /the data in etcd matches the snapshot: HashKV \d+/,
    );
    expect(await two.get('/registry/configmaps/default/0')).toBe('good');
    expect(await one.get('/registry/configmaps/default/18')).toBe('good');
    expect(await one.get('/registry/configmaps/default/19')).toBe('');
    await one.put('after', 'the recovery');
    expect((await runCommand(['audit', ...owner, '--csv'])).stdout).toMatch(
      new RegExp(`,recover,.*,${snapshot},on `),
    );
  });

  it('rejects the old third member until it is recovered with the plan', async () => {
    const [one, two, three] = hosts;
    three.switchOn();
    const isRefused = (): boolean => three.log().includes('cluster ID mismatch');
    for (const until = Date.now() + 60_000; !isRefused() && Date.now() < until;) await sleep(100);
    expect(isRefused()).toBe(true);
    expect(await two.get('/registry/configmaps/default/0')).toBe('good');

    const plan = path.join(one.root, 'var/lib/etcd-kloset/etcd-recovery-plan.txt');
    // The power fails while etcd's data directory is empty. The unit must not start a new cluster at the next
    // boot.
    three.killAfterStops(3);
    const killed = startCommand(words(three, '--recovery-plan', plan, '--yes'), three.environment);
    expect((await killed.result).code).toBeUndefined();
    expect(existsSync(path.join(three.root, 'var/lib/etcd/member'))).toBe(false);
    await three.switchOff();
    three.switchOn();
    await sleep(500);
    expect(three.isRunning).toBe(false);
    await recovered(three, '--recovery-plan', plan);
    expect(await three.get('after')).toBe('the recovery');

    const again = await recover(three, '--recovery-plan', plan, '--yes');
    expect(again).toMatchObject({ code: 1, stdout: '' });
    expect(again.stderr).toContain('this host was already recovered with this plan');
  });

  it('refuses an undo if the old data was deleted, instead of starting an empty etcd', async () => {
    const [one] = hosts;
    const data = path.join(one.root, 'var/lib/etcd');
    const before = path.join(
      data,
      readdirSync(data).find((name) => name.startsWith('etcd-kloset-before-'))!,
    );
    renameSync(before, path.join(folder, 'deleted'));
    const undone = await runCommand(['recover', '--undo', '--yes', '--host-root', one.root], one.environment);
    expect(undone).toMatchObject({ code: 1, stdout: '' });
    expect(undone.stderr).toContain('the data from before the recovery no longer exists');
    expect(await one.get('after')).toBe('the recovery');
    renameSync(path.join(folder, 'deleted'), before);
  });

  it('is undone in reverse order, and reports what the undo discards', async () => {
    const [one, two, three] = hosts;
    const asked = await runCommand(['recover', '--undo', '--host-root', one.root], one.environment);
    expect(asked.code).toBe(1);
    expect(asked.stderr).toMatch(/[1-9]\d* revisions? written since then/);
    expect(asked.stderr).toMatch(/Undo it on node-2 and node-3 first|Undo it on node-3 and node-2 first/);
    for (const host of [three, two, one]) {
      const undone = await runCommand(
        ['recover', '--undo', '--yes', '--host-root', host.root],
        host.environment,
      );
      expect(undone).toMatchObject({ code: 0 });
      expect(undone.stdout).toContain('the revision goes backwards, so kubelets will miss changes');
    }
    await Promise.all(hosts.map((host) => host.get('a')));
    expect(await one.get('/registry/configmaps/default/0')).toBe('bad');
    expect(await two.get('after')).toBe('');
  });

  it("recovers from a member's data without loss", async () => {
    const [one, two, three] = hosts;
    await one.put('last', 'word');
    // A member learns that a write is committed only with the next raft message.
    await one.put('one more', 'word');
    expect(await three.get('last')).toBe('word');
    await Promise.all(hosts.map((host) => host.switchOff()));
    one.switchOn();
    const asked = await recover(one, '--from-member', '--cluster', 'prod');
    expect(asked.stderr).toContain("from a member's data: a new cluster of node-1, node-2, node-3\n");
    // Simulate the journal of an earlier release, which did not record the members.
    const begun = words(one, '--from-member', '--cluster', 'prod', '--yes');
    expect(await runUntilOutput('step 3 of ', begun, one.environment)).toBe(true);
    const journal = path.join(one.root, 'var/lib/etcd-kloset/recovery.json');
    const {
      members: _,
      oldMembers: __,
      ...earlier
    } = JSON.parse(readFileSync(journal, 'utf8')) as Record<string, unknown>;
    writeFileSync(journal, JSON.stringify(earlier));
    const output = await recovered(one, '--from-member', '--cluster', 'prod');
    expect(output).toContain('a new cluster of node-1, node-2, node-3\n');
    expect(output).not.toContain('this host has no etcd program');
    // The other hosts have no quorum on their old data, because only one of them is started.
    const plan = path.join(one.root, 'var/lib/etcd-kloset/etcd-recovery-plan.txt');
    two.switchOn();
    await recovered(two, '--recovery-plan', plan);
    expect(await two.get('last')).toBe('word');
  });

  it('names the excluded members, and changes nothing while one of them runs', async () => {
    const [one, two] = hosts;
    const left = 'node-2 and node-3 will not be in the new cluster. Stop etcd and the API server there first';
    const refused = await recover(one, snapshot, '--drop-other-members', '--yes');
    expect(refused.code).toBe(1);
    expect(refused.stderr).not.toContain('What will be done');
    expect(refused.stderr).toContain('etcd is running on node-2, which will not be in the new cluster');
    expect(await one.get('last')).toBe('word');

    await two.switchOff();
    const three = await recover(one, snapshot, '--yes');
    expect(three.stdout).toMatch(
      /will serve once 2 of the 3[^]*permanently lost, make this host[^]* --drop-other-members /,
    );
    // etcd has no names for members that were planned but never started.
    expect((await recover(one, '--from-member', '--cluster', 'prod')).stderr).toContain(
      'a new cluster of node-1, node-2, node-3\n',
    );
    const alone = await recover(one, snapshot, '--drop-other-members', '--yes');
    expect(alone.stderr).toContain(left);
    expect(alone.stdout).toMatch(
      /etcd is serving\n[^]*--rejoin node-2\n[^]*kubeadm reset[^]*kubectl delete node node-2 node-3\n/,
    );
    expect(await one.get('last')).toBe('');
    // The member now has the higher revision, but fewer keys.
    expect((await recover(one, '--from-member')).stderr).toMatch(
      /The data of node-1: revision [^]*the snapshot has [1-9]\d* keys? that this member lacks/,
    );
  });

  it('suggests the right cluster name after a typo', async () => {
    const { code, stderr } = await recover(hosts[0], '--cluster', 'prd');
    expect(code).toBe(1);
    expect(stderr).toContain('Did you mean prod?');
    expect(stderr).not.toContain('--from-member');
  });

  it('sets up a blank host in place of a lost one, from the attached files', async () => {
    const [one] = hosts;
    await Promise.all(hosts.map((host) => host.switchOff()));
    await one.remove();
    const root = path.join(folder, 'node-1-new');
    mkdirSync(root);
    const fresh = new SimulatedHost('kubeadm', root, one.member, undefined, { tools, reaper });
    hosts[0] = fresh;
    // The latest snapshot was made by `--from-member`, and has no attached files.
    expect((await recover(fresh, 'latest', '--drop-other-members')).stderr).toMatch(
      new RegExp(`Snapshot ${snapshot} of .* Continue only if this host replaces that host`),
    );
    const withoutTool = await recover(
      fresh,
      'latest',
      '--drop-other-members',
      '--etcdutl',
      path.join(folder, 'missing'),
      '--yes',
    );
    expect([withoutTool.code, withoutTool.stderr]).toEqual([
      1,
      expect.stringContaining('there is no program'),
    ]);
    expect((await recover(fresh, 'latest', '--drop-other-members', '--dry-run', '--yes')).code).toBe(0);
    expect(readdirSync(path.join(root))).not.toContain('etc');

    expect(await recovered(fresh, 'latest', '--drop-other-members')).not.toContain(
      'Stop the clients of this etcd first',
    );
    expect(readFileSync(path.join(root, 'etc/kubernetes/pki/ca.key'), 'utf8')).toBe(
      'ca.key of the cluster\n',
    );
    expect(await fresh.get('last')).toBe('word');
    expect(await etcdctl(fresh, 'member', 'list')).toMatch(/^\w+, started, node-1, [^\n]*\n$/);

    const undone = await runCommand(['recover', '--undo', '--yes', '--host-root', root], fresh.environment);
    expect(undone).toMatchObject({ code: 0 });
    expect(undone.stderr).toContain('there was no data in /var/lib/etcd before the recovery');
    expect(existsSync(path.join(root, 'etc/kubernetes/pki'))).toBe(false);
    expect(existsSync(path.join(root, 'etc/kubernetes/etcd-kloset-held-manifests'))).toBe(false);
  });
});
