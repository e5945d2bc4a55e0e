import { setUpBackups } from './support/recovery.ts';
import { useCluster } from './support/test-cluster.ts';

describe('recover on a blank host beside a running cluster', () => {
  const getCluster = useCluster({ controlPlanes: 1 });

  it("needs consent if a firewall hides the old member, and is not misled by the old cluster's load balancer", async () => {
    const cluster = getCluster();
    const production = cluster.controlPlanes[0]!;
    // The load balancer does not know this host.
    const spare = cluster.hosts.host('cp6');
    const [backups] = await Promise.all([setUpBackups(cluster), spare.bootBlank()]);
    await backups.backUp(production);
    expect(await backups.json('recover latest --ssh cp1')).toMatchObject({ diagnosis: [] });
    const command = 'recover latest --ssh cp6 --yes --check-timeout 30s';
    const running = await backups.run(`${command} --drop-other-members`);
    expect([running.code, running.stderr]).toEqual([1, expect.stringContaining('etcd is running on cp1')]);

    await spare.sh(`iptables -A OUTPUT -p tcp -d ${production.address} --dport 2380 -j DROP`);
    const hidden = await backups.run(command);
    expect([hidden.code, hidden.stderr]).toEqual([
      1,
      expect.stringMatching(/unknown whether etcd is stopped on cp1[^]*add --drop-other-members/),
    ]);

    const { code, stdout } = await backups.run(`${command} --drop-other-members`);
    expect([code, stdout]).toEqual([
      1,
      expect.stringMatching(/FAILED +api-server .* leads to another cluster/),
    ]);
    expect(stdout.split('Next:')[1]).not.toMatch(/--rejoin|kubectl delete node/);
    const taints = await spare.sh(
      `kubectl --kubeconfig /etc/kubernetes/admin.conf --server https://${spare.address}:6443 get node cp6 -o 'jsonpath={.spec.taints[*].key}'`,
    );
    expect(taints).toContain('node-role.kubernetes.io/control-plane');
    expect((await backups.run('recover --ssh cp1 --check --check-timeout 0s')).stdout).toMatch(
      /ok +api-server/,
    );
  });
});
