import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import {
  describeWith,
  isExtendedRun,
  reserveFreePorts,
  needs,
  type Reaper,
  requireEtcd,
  startReaper,
  temporaryFolder,
} from '@etcd-kloset/testing';
import {
  type CommandResult,
  PROGRAM,
  runCommand,
  runJson,
  runUntilOutput,
  startCommand,
} from './support/command.ts';
import { installFakeSsh } from './support/hosts/fake-ssh.ts';
import { SimulatedHost } from './support/hosts/simulated-host.ts';

const folder = temporaryFolder();
const environment = installFakeSsh(folder, ['cp1', 'mgmt1', 'capi-1']);
const KEY = '/registry/configmaps/default/a';
/** Each Kubernetes cluster begins with the same row for this key. */
const COMMON_KEY = '/registry/ranges/serviceips';
const API_SERVER_POD = '/registry/pods/kube-system/kube-apiserver-cp1';
const API_SERVER_MANIFEST = 'etc/kubernetes/manifests/kube-apiserver.yaml';
const KUBELET_CONFIG = 'var/lib/kubelet/config.yaml';

await describeWith(requireEtcd(), 'recover', (tools) => {
  let reaper: Reaper;
  let prod: SimulatedHost;
  let beforeUpgrade: string;
  const identity = path.join(folder, 'identity.txt');
  const owner = ['--store', path.join(folder, 'store'), '--key-file', identity];
  const SSH = ['--ssh', 'cp1', '--host-root', '.'];
  const LOCAL = ['--host-root', path.join(folder, 'cp1')];
  const words = (...more: string[]): string[] => ['recover', ...owner, ...more];
  const recover = (...more: string[]): Promise<CommandResult> => runCommand(words(...more), environment);
  const readHostFile = (name: string): string => readFileSync(path.join(prod.root, name), 'utf8');
  const writeHostFile = (name: string, text: string, host = prod): void => {
    mkdirSync(path.dirname(path.join(host.root, name)), { recursive: true });
    writeFileSync(path.join(host.root, name), text, { mode: 0o755 });
  };

  async function startHost(name: string): Promise<SimulatedHost> {
    const [clientPort, peerPort] = (await reserveFreePorts(2)) as [number, number];
    const options = { tools, reaper, flags: ['--election-timeout=500'] };
    return new SimulatedHost(
      'kubeadm',
      path.join(folder, name),
      { name, clientPort, peerPort },
      `${name}=http://127.0.0.1:${peerPort}`,
      options,
    );
  }

  async function backUp(host: SimulatedHost, cluster: string): Promise<string> {
    const attach = ['--attach-preset', 'kubeadm', '--attach-root', host.root];
    return (
      await runJson<{ snapshot: string }>([
        'backup',
        ...owner,
        '--cluster',
        cluster,
        '--endpoints',
        host.endpoint,
        ...attach,
      ])
    ).snapshot;
  }

  /** Changes what `kubeadm upgrade` changes. */
  async function setKubernetesVersion(version: string): Promise<void> {
    const image = `example.net/kube-apiserver:v${version}`;
    writeHostFile(
      API_SERVER_MANIFEST,
      readHostFile(API_SERVER_MANIFEST).replace(/image: .*/, `image: ${image}`),
    );
    writeHostFile(KUBELET_CONFIG, `# For ${version}\nstaticPodPath: /etc/kubernetes/manifests\n`);
    writeHostFile('bin/kubelet', `#!/bin/sh\necho Kubernetes v${version}\n`);
    await prod.put(API_SERVER_POD, JSON.stringify({ spec: { containers: [{ image }] } }));
  }

  beforeAll(async () => {
    reaper = startReaper(folder);
    await runJson(['init', owner[1]!, '--generate-identity', identity]);
    const staging = await startHost('stg-1');
    writeHostFile('etc/kubernetes/pki/ca.crt', 'the authority of staging\n', staging);
    await staging.put(COMMON_KEY, 'empty');
    await staging.put(KEY, 'staging');
    await backUp(staging, 'staging');
    prod = await startHost('cp1');
    await staging.remove();
    await prod.put(COMMON_KEY, 'empty');
    await prod.put('/registry/namespaces/default', 'never changed');
    await setKubernetesVersion('1.34.2');
    await prod.put(KEY, 'backed up');
    beforeUpgrade = await backUp(prod, 'prod');
    await prod.put(KEY, 'written since');
  });
  afterAll(async () => {
    await prod.remove();
    reaper.cancelCleanup();
  });

  describe.each([
    ['on the host', [...LOCAL, '--drop-other-members']],
    ['over ssh', SSH],
  ])('when it runs %s', (_, where) => {
    const staging = ['latest', '--cluster', 'staging', ...where, '--yes'];

    it.each([
      ['cluster', ['latest', '--cluster', 'nosuch']],
      ['snapshot', ['nosuch', '--cluster', 'prod']],
    ])('fails, and names an unknown %s', async (_kind, selector) => {
      const { code, stderr } = await recover(...selector, ...where, '--yes');
      expect(stderr).toContain('nosuch');
      expect(code).not.toBe(0);
      expect(await prod.get(KEY)).toBe('written since');
    });

    it("refuses another cluster's backup despite --yes, also in a dry run", async () => {
      const finding = /probably another cluster's backup: .* of staging \(members stg-1\) shares no member/;
      for (const command of [staging, [...staging, '--dry-run']])
        expect(await recover(...command)).toMatchObject({
          code: 1,
          stderr: expect.stringMatching(finding) as string,
        });
      expect(await recover(...staging, '--dry-run', '--other-cluster')).toMatchObject({
        code: 0,
        stderr: expect.stringMatching(finding) as string,
      });
      expect(await prod.get(KEY)).toBe('written since');
    });

    it('refuses to resume with another cluster, store or restore point, and forgets the members of an undone recovery', async () => {
      expect(await runUntilOutput('step 4 of ', words(...staging, '--other-cluster'), environment)).toBe(
        true,
      );
      const otherStore = path.join(folder, `store ${where.length}`);
      await runJson(['init', otherStore, '--generate-identity', `${otherStore}.key`]);
      for (const [command, difference] of [
        [words('latest', '--cluster', 'prod'), 'restores staging, not prod'],
        [['recover', '--store', otherStore, '--key-file', `${otherStore}.key`], 'uses the store'],
        [words('--cluster', 'staging', '--revision', '1'), 'restores revision 3 from snapshot'],
        [
          words('--cluster', 'staging', '--time', '2020-01-01T00:00:00Z'),
          'restores revision 3 from snapshot',
        ],
      ] as const) {
        const { code, stderr } = await runCommand([...command, ...where, '--yes'], environment);
        expect([code, stderr]).toEqual([
          1,
          expect.stringMatching(`${difference}[^]*THE CLUSTER IS DOWN.*\nTo resume.* --cluster staging `),
        ]);
      }
      expect(await recover(...where, '--undo', '--yes')).toMatchObject({ code: 0 });
      expect(await prod.get(KEY)).toBe('written since');
      expect(
        await runJson(words('latest', '--cluster', 'prod', ...where, '--dry-run'), environment),
      ).toMatchObject({ leftBehind: [] });
    });
  });

  it("refuses another cluster's host among the cluster's own, before it gives any advice", async () => {
    const other = await startHost('mgmt1');
    try {
      writeHostFile('etc/kubernetes/pki/ca.crt', 'another authority\n', other);
      await other.put(COMMON_KEY, 'empty');
      await other.put(KEY, 'management');
      const hosts = ['--ssh', 'mgmt1,cp1', '--host-root', '.'];
      const { code, stderr } = await recover('--cluster', 'prod', ...hosts, '--dry-run');
      expect([code, stderr]).toEqual([
        1,
        expect.stringContaining('mgmt1 probably belongs to another cluster'),
      ]);
      expect(stderr).not.toContain('Diagnosis');
    } finally {
      await other.remove();
    }
  });

  it('does not suggest a new store when the address is wrong', async () => {
    const { stderr } = await runCommand([
      'recover',
      'latest',
      '--store',
      folder,
      '--key-file',
      identity,
      ...LOCAL,
    ]);
    expect(stderr).toMatch(/is not a store.*\nUse the store's full address from the recovery sheet/);
  });

  it('says after a hangup that the cluster is down, and prints the command that resumes', async () => {
    // Without a kubelet, nothing starts etcd, so the recovery waits.
    await prod.switchOff();
    const running = startCommand(words('--time', 'now', '--cluster', 'prod', ...SSH, '--yes'), environment);
    let output = '';
    running.process.stderr!.on('data', (data: Buffer) => {
      output += data.toString();
      if (data.toString().includes('still waiting'))
        running.process.kill(output.includes('step 7 of') ? 'SIGHUP' : 0);
    });
    const { code, stderr } = await running.result;
    expect(code).toBe(129);
    expect(stderr).toMatch(
      /still waiting for cp1 \(etcd does not serve yet\)\netcd-kloset: interrupted by SIGHUP\nTHE CLUSTER IS DOWN/,
    );
    const [, resume] =
      /To resume the recovery: etcd-kloset (.*)\nTo undo it: etcd-kloset recover --ssh cp1 --undo .*\n$/.exec(
        stderr,
      )!;
    prod.switchOn();
    expect(await runCommand([...resume!.split(' '), '--yes'], environment)).toMatchObject({ code: 0 });
    expect(await prod.get(KEY)).toBe('backed up');
  });

  needs({ program: 'nohup' }).it('finishes under nohup when its whole process group is hung up', async () => {
    await prod.put(KEY, 'written since');
    const command = [process.execPath, PROGRAM, ...words('latest', '--cluster', 'prod', ...SSH, '--yes')];
    const child = spawn('bash', ['-c', 'nohup "$@"', 'bash', ...command], {
      env: { ...environment, XDG_STATE_HOME: process.env['XDG_STATE_HOME'] },
      stdio: ['ignore', 'ignore', 'pipe'],
      detached: true,
    });
    child.stderr.on('data', (data: Buffer) => {
      if (data.toString().includes('step 1 of')) process.kill(-child.pid!, 'SIGHUP');
    });
    expect(await once(child, 'close')).toEqual([0, null]);
    expect(await prod.get(KEY)).toBe('backed up');
  });

  it("says to pause Cluster API's Cluster first, also in the plan's JSON", async () => {
    const host = await startHost('capi-1');
    const annotations = {
      'cluster.x-k8s.io/cluster-name': 'shop',
      'cluster.x-k8s.io/cluster-namespace': 'fleet',
      'cluster.x-k8s.io/machine': 'shop-x7k',
    };
    const metadata = { name: 'capi-1', annotations, labels: { 'node-role.kubernetes.io/control-plane': '' } };
    await host.put('/registry/minions/capi-1', JSON.stringify({ apiVersion: 'v1', kind: 'Node', metadata }));
    const snapshot = await backUp(host, 'shop');
    const { stdout } = await recover(
      snapshot,
      '--cluster',
      'shop',
      '--ssh',
      'capi-1',
      '--host-root',
      '.',
      '--json',
    );
    await host.remove();
    const pauseCommand = `kubectl patch clusters.cluster.x-k8s.io/shop --namespace=fleet --type=merge --patch '{"spec":{"paused":true}}'`;
    const resumeCommand = pauseCommand.replace('true', 'false');
    const { plan, clusterApi } = JSON.parse(stdout) as { plan: string; clusterApi: unknown };
    expect(plan).toContain(`Run this against the management cluster:\n  ${pauseCommand}`);
    expect(clusterApi).toEqual([
      {
        namespace: 'fleet',
        name: 'shop',
        machines: [{ node: 'capi-1', machine: 'shop-x7k' }],
        pauseCommand,
        resumeCommand,
      },
    ]);
  });

  describe('after a Kubernetes upgrade', () => {
    it('warns that the old data would return under the new control plane, and gives the command that rolls both back', async () => {
      await setKubernetesVersion('1.35.0');
      await prod.put(KEY, 'upgraded');
      const { stderr } = await recover(beforeUpgrade, '--cluster', 'prod', ...SSH, '--dry-run');
      expect(stderr).toMatch(
        new RegExp(
          `from Kubernetes 1.34.2, but cp1 has 1.35.0\\..* run: etcd-kloset recover ${beforeUpgrade} .*--restore-manifests\n`,
        ),
      );
    });

    it('lists the files that stay as they are only if it is no rollback', async () => {
      writeHostFile('etc/kubernetes/pki/sa.pub', 'renewed');
      const readPlan = async (...more: string[]): Promise<string> =>
        (await recover(beforeUpgrade, '--cluster', 'prod', ...SSH, '--dry-run', ...more)).stderr;
      expect(await readPlan()).toMatch(/It leaves .*sa\.pub/);
      expect(await readPlan('--restore-manifests')).toMatch(
        /^(?![^]*sa\.pub)[^]*This rolls the control plane back/,
      );
    });

    it("restores the backup's manifests and kubelet configuration despite an interruption, and undoes that", async () => {
      const runtime = 'containerRuntimeEndpoint: unix:///run/crio/crio.sock\n';
      writeHostFile(KUBELET_CONFIG, readHostFile(KUBELET_CONFIG) + runtime);
      const upgraded = [API_SERVER_MANIFEST, KUBELET_CONFIG].map(readHostFile);
      const rollback = words(beforeUpgrade, '--cluster', 'prod', ...SSH, '--restore-manifests', '--yes');
      expect(await runUntilOutput('step 5 of ', rollback, environment)).toBe(true);
      const { code, stdout } = await runCommand(rollback, environment);
      expect([code, stdout]).toEqual([
        0,
        expect.stringContaining('cp1 has 1.35.0. Install kubelet and kubeadm 1.34.2 there'),
      ]);
      expect(readHostFile(API_SERVER_MANIFEST)).toContain('kube-apiserver:v1.34.2');
      expect(readHostFile(KUBELET_CONFIG)).toContain('For 1.34.2');
      expect(readHostFile(KUBELET_CONFIG)).toContain(runtime);
      expect(await prod.get(KEY)).toBe('backed up');

      expect(await recover(...LOCAL, '--undo', '--yes')).toMatchObject({ code: 0 });
      expect([API_SERVER_MANIFEST, KUBELET_CONFIG].map(readHostFile)).toEqual(upgraded);
      expect(await prod.get(KEY)).toBe('upgraded');
    });

    it('refuses to put older manifests over data from after the upgrade, and `status` reports them', async () => {
      await runJson(['backup', ...owner, '--cluster', 'prod', '--endpoints', prod.endpoint]);
      expect((await runCommand(['status', ...owner, '--cluster', 'prod'])).stderr).toMatch(
        /from Kubernetes 1\.35\.0, but the host files of .* are from 1\.34\.2/,
      );
      const { code, stderr } = await recover(
        'latest',
        '--cluster',
        'prod',
        ...LOCAL,
        '--restore-manifests',
        '--yes',
      );
      expect([code, stderr]).toEqual([
        1,
        expect.stringContaining(
          `from Kubernetes 1.35.0, and the manifests of snapshot ${beforeUpgrade} are from 1.34.2`,
        ),
      ]);
    });
  });

  needs('mount').describe('on a host whose state folder', () => {
    /** Runs a dry run on an empty host, which ends when the copied program finds no etcd there. */
    async function copyProgram(
      mounts: Readonly<Record<string, string>>,
    ): Promise<{ stderr: string; files: string[] }> {
      const root = path.join(folder, 'empty');
      const mountPoints = Object.keys(mounts).map((name) => path.join(root, name));
      for (const [at, options] of Object.values(mounts).entries()) {
        mkdirSync(mountPoints[at]!, { recursive: true });
        execFileSync('mount', ['-t', 'tmpfs', '-o', options, 'tmpfs', mountPoints[at]!]);
      }
      try {
        const { stderr } = await recover(
          'latest',
          '--cluster',
          'prod',
          '--ssh',
          'empty',
          '--host-root',
          '.',
          '--dry-run',
        );
        return {
          stderr,
          files: mountPoints.flatMap((mountPoint) =>
            readdirSync(mountPoint, { recursive: true, encoding: 'utf8' }),
          ),
        };
      } finally {
        for (const mountPoint of mountPoints) execFileSync('umount', ['-l', mountPoint]);
      }
    }

    it('is on a nearly full disk, copies nothing', async () => {
      const { stderr, files } = await copyProgram({ var: 'size=60m', opt: 'size=60m' });
      expect(stderr).toMatch(/empty: cannot copy the program: var\/lib\/etcd-kloset has only 62.9 MB free/);
      expect(files).toEqual(['lib']);
    });

    // install-program.spec.ts tests the choice of the folder, and recover-ssh.e2e-spec.ts runs a copied program.
    if (isExtendedRun())
      it('is mounted with noexec, runs the program from another folder', async () => {
        expect((await copyProgram({ var: 'noexec' })).stderr).toContain('empty has neither etcd nor kubeadm');
        expect(existsSync(path.join(folder, 'empty/opt/etcd-kloset-recovery/program'))).toBe(true);
      });
  });
});
