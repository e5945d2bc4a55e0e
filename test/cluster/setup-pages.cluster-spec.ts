import { text } from '../shipping/support/repository.ts';
import { type Host } from './support/hosts.ts';
import { installRelease, prepareRelease, runAsOperator } from './support/single-cluster.ts';
import { useCluster } from './support/test-cluster.ts';
import { readCommands } from './support/workstation.ts';

const BY_HAND = 'docs/reference/manual-setup.md';
const GETTING_STARTED = ['Protect a cluster', 'Use the backups', 'Check or change the installation']
  .flatMap((heading) => readCommands('docs/getting-started.md', heading))
  .join('');

describe.each(['archive', 'Debian package'] as const)('the pages for one cluster, with the %s', (file) => {
  const getCluster = useCluster({ controlPlanes: 3 });

  it('set up one host by hand, which setup then adopts, upgrades locally and removes', async () => {
    const cluster = getCluster();
    const { desk } = cluster;
    const [cp1] = cluster.controlPlanes as [Host];
    await prepareRelease(cluster);
    await Promise.all([desk, cp1].map((host) => installRelease(host, file)));

    await runAsOperator(
      desk,
      `${readCommands(BY_HAND, '1. Create the store').join('')}scp writer.key aws cp1:`,
    );
    if (file === 'archive') await cp1.sh(/`(cp \/opt\/.*?)`/.exec(text(BY_HAND))![1]!);
    await cp1.sh(readCommands(BY_HAND, '2. Install the timer').join(''));
    expect(await cp1.sh('systemctl is-active etcd-backup.timer etcd-follow.service')).toBe('active\nactive');

    expect(await runAsOperator(desk, GETTING_STARTED)).toMatch(/cp1 .*adopt its installation/);
    await runAsOperator(
      desk,
      `${readCommands('docs/kubernetes/kubeadm.md', 'Set up backups').join('')}scp identity.txt cp1:`,
    );

    await runAsOperator(cp1, `${file === 'archive' ? '/opt/etcd-kloset' : '/usr/bin'}/etcd-kloset setup`);
    expect(await cp1.sh('systemctl cat etcd-follow.service')).toContain(
      `ExecStart=${file === 'archive' ? '/opt/etcd-kloset' : '/usr/bin'}/etcd-kloset run-unit follow`,
    );

    await runAsOperator(desk, 'etcd-kloset setup --ssh cp1,cp2,cp3 --remove');
    for (const host of cluster.controlPlanes)
      expect(
        await host.sh("systemctl list-units --plain --no-legend --state=active 'etcd-*'; ls /etc"),
      ).not.toMatch(/etcd-/);
  });
});
