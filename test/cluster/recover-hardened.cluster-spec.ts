/* A hardened cluster is lost. The new host has no images, and the workstation has no etcdutl. */
import { type Backups } from './support/backups.ts';
import { readSheetCommands } from './support/chart-installation.ts';
import { AUDIT_LOG, BALANCER_CONFIGURATION, harden, waitForHardenedApiServer } from './support/hardening.ts';
import { type Host } from './support/hosts.ts';
import { expectOneWorkingCluster, readMarker, setUpBackups, writeMarker } from './support/recovery.ts';
import { startRegistry } from './support/registry.ts';
import { useCluster } from './support/test-cluster.ts';
import { waitFor } from './support/wait.ts';

const LIST_MOUNTS = `cut -d' ' -f2 /proc/mounts | grep -E 'etcd-kloset|containerd' || true; ctr -n k8s.io leases list --quiet`;

describe('a hardened cluster, and a blank host without images', () => {
  const cluster = useCluster({ controlPlanes: 1 }, { shared: true });
  let backups: Backups;
  let sheet: string | undefined;
  let cp1: Host;
  let cp4: Host;

  const readLastDrill = async (): Promise<unknown> =>
    (JSON.parse((await backups.run('status --json')).stdout) as { clusters: { drill: unknown }[] })
      .clusters[0]!.drill;
  const runOnNewHost = async (command: string): Promise<{ code: number; output: string }> => {
    const { code, stdout, stderr } = await backups.script(command.replace(/--ssh \S+/, '--ssh cp4'));
    process.stderr.write(`$ ${command}\n${stderr}${stdout}\n`);
    return { code, output: stderr + stdout };
  };
  const rehearse = (): ReturnType<typeof runOnNewHost> => runOnNewHost(`${sheet!.split('\n').at(-1)!} --yes`);

  beforeEach(async () => {
    if (sheet !== undefined) return;
    const { desk, hosts, controlPlanes } = cluster();
    [cp1, cp4] = [controlPlanes[0]!, hosts.host('cp4')];
    await startRegistry(hosts);
    [backups] = await Promise.all([setUpBackups(cluster()), harden(cp1), cp4.bootWithoutImages()]);
    await cp1.sh('cp -r /etc/kubernetes/pki /etc/kubernetes/pki.bak');
    await writeMarker(cluster(), 'hardened');
    await backups.backUp(cp1);
    expect(await desk.sh('command -v etcdutl etcdctl || true')).toBe('');
    ({ recoverySheet: sheet } = await backups.json<{ recoverySheet: string }>(
      'keys writer --cluster prod --output second.key',
    ));
  });

  it('is rehearsed with pulled images', async () => {
    expect(await cp4.sh('ctr -n k8s.io images list --quiet')).toBe('');
    expect(await rehearse()).toMatchObject({
      code: 0,
      output: expect.stringContaining('passed: rehearsal') as string,
    });
    expect(await readLastDrill()).toMatchObject({ passed: true });
    expect(await cp4.sh(LIST_MOUNTS)).toBe('');
  });

  it('keeps its last drill if the spare cannot start the API server', async () => {
    const lastDrill = await readLastDrill();
    await cp4.sh('mv /usr/sbin/chroot .');
    const result = await rehearse();
    await cp4.sh('mv chroot /usr/sbin');
    expect(result).toMatchObject({
      code: 1,
      output: expect.stringContaining('the spare host could not run') as string,
    });
    expect(await readLastDrill()).toEqual(lastDrill);
  });

  it("is recovered with the sheet's command, together with its load balancer", async () => {
    await Promise.all([cp1.powerOff(), cp4.bootWithoutImages()]);
    const { code, output } = await runOnNewHost(
      `${readSheetCommands(sheet!, 2)[0]!} latest --drop-other-members --yes`,
    );
    expect(output).toMatch(/cp4: pulling \S+\/etcd:/);
    expect(code).toBe(0);
    await waitForHardenedApiServer(cp4);
    expect(await cp4.sh(`cat ${BALANCER_CONFIGURATION}`)).toContain(`${cp4.address}:6443`);
    expect(await cp4.sh(`grep -cF '"${cp1.address}"' ${AUDIT_LOG} || true`)).toBe('0');
    expect(
      await cp4.sh(
        'cd /etc/kubernetes/pki.bak; ls {,etcd/}{apiserver,ca,peer,server}.key 2>/dev/null || true',
      ),
    ).toBe('ca.key\netcd/ca.key');
    expect(await readMarker(cluster())).toBe('hardened');
    await expect(
      cluster().kubectl('run privileged --image localhost/busybox:1 --privileged --dry-run=server'),
    ).rejects.toThrow('violates PodSecurity');
    await cluster().kubectl('taint node cp4 node-role.kubernetes.io/control-plane-; kubectl delete node cp1');
    await expectOneWorkingCluster(cluster(), [cp4]);
  });

  it('loses the load balancer again when the recovery is undone', async () => {
    expect(await runOnNewHost(`${readSheetCommands(sheet!, 3)[0]!} --yes`)).toMatchObject({ code: 0 });
    await waitFor('the end of the load balancer', () => cp4.sh('! ps -C haproxy'));
    expect(
      await cp4.sh(`find /etc/kubernetes/manifests ${BALANCER_CONFIGURATION} -type f 2>/dev/null || true`),
    ).toBe('');
  });
});
