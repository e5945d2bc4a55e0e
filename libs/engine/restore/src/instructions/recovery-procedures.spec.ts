import { sampleSummary } from '@etcd-kloset/snapshot-io/testing';
import { detectDistribution, RECOVERED_DISTRIBUTIONS } from './detect-distribution.ts';
import { listRecoveryProcedures } from './recovery-procedures.ts';

const store = { address: '/srv/backups', id: '00', kind: 'local', hasIdentity: true } as const;
const download = { file: 'prod.db', bumpRevision: 1_000_000_000 };
const kubernetes = { keys: 1, encrypted: [] };

function withFiles(...names: readonly string[]) {
  const attachments = names.map((name) => ({ name, size: 1, sha256: '00' }));
  return sampleSummary({ attachments, kubernetes } as object);
}

function withMembers(...members: readonly (readonly [name: string, peerUrl: string])[]) {
  const all = members.map(([name, url], at) => ({ id: `${at}`, name, learner: false, peerUrls: [url] }));
  return sampleSummary({ kubernetes, etcd: { memberId: '1', members: all, alarms: [] } });
}

describe('the detected distribution', () => {
  it.each([
    ['k3s', 'etc/rancher/k3s/config.yaml'],
    ['rke2', 'var/lib/rancher/rke2/server/token'],
    ['openshift', 'etc/kubernetes/static-pod-resources/etcd-pod-3/etcd.yaml'],
    ['kubeadm', 'etc/kubernetes/pki/ca.crt'],
    ['talos', 'controlplane.yaml'],
  ])('is %s when %s is attached', (distribution, name) => {
    expect(detectDistribution(withFiles(name))).toEqual({ distribution, isCertain: true });
  });

  it('is a guess when nothing is attached, and standalone etcd without Kubernetes', () => {
    expect(detectDistribution(withFiles())).toEqual({ distribution: 'kubeadm', isCertain: false });
    const rancher = withMembers(['server-1-0a1b2c3d', 'https://10.0.0.1:2380']);
    expect(detectDistribution(rancher)).toEqual({ distribution: 'k3s', isCertain: false });
    expect(detectDistribution(sampleSummary())).toEqual({ distribution: 'etcd', isCertain: true });
  });
});

describe('the recovery commands', () => {
  const two = withMembers(['a', 'https://10.0.0.1:2380'], ['b', 'https://10.0.0.2:2380']);

  it('start on the host that the snapshot was read from, or on the chosen one', async () => {
    const first = async (host?: string) =>
      (await listRecoveryProcedures(two, store, { ...download, distribution: 'k3s', host })).hosts.map(
        ({ address }) => address,
      );
    expect(await first()).toEqual(['10.0.0.2', '10.0.0.1']);
    expect(await first('a')).toEqual(['10.0.0.1', '10.0.0.2']);
    expect(await first('10.0.0.9')).toEqual(['10.0.0.9', '10.0.0.1', '10.0.0.2']);
  });

  it('include one that recovers all hosts over ssh', async () => {
    const { ways } = await listRecoveryProcedures(two, store, { ...download, distribution: 'kubeadm' });
    expect(ways.find(({ name }) => name === 'ssh')?.steps.at(-1)?.command).toContain(' --ssh b,a ');
  });

  it.each(RECOVERED_DISTRIBUTIONS)(
    'use the owner key only on the workstation with %s',
    async (distribution) => {
      const { ways } = await listRecoveryProcedures(two, store, { ...download, distribution });
      const steps = ways
        .flatMap((way) => way.steps)
        .filter(({ command }) => command.includes('identity.txt'));
      expect(steps.map(({ on }) => on)).toEqual(['elsewhere', 'elsewhere']);
      expect(ways[1]!.steps.map(({ command }) => command).join()).toMatch(/--bump-revision.1000000000/);
    },
  );

  it('use the configured data directory of K3s', async () => {
    const { ways } = await listRecoveryProcedures(withFiles('data/k3s/server/token'), store, {
      ...download,
      distribution: 'k3s',
    });
    const commands = ways[1]!.steps.map(({ command }) => command).join('\n');
    expect(commands).toContain('k3s server --data-dir=/data/k3s --server= --cluster-reset');
  });

  it('quote all text from the snapshot record', async () => {
    const evil = withMembers(['$(x)', "https://a'b$(x);c:2380"], ["'; x '", 'no URL']);
    for (const distribution of ['kubeadm', 'k3s', 'talos', 'etcd'] as const) {
      const { ways } = await listRecoveryProcedures({ ...evil, cluster: '`x`' }, store, {
        ...download,
        distribution,
      });
      const commands = ways.flatMap(({ steps }) => steps.map(({ command }) => command));
      // Remove the quoted parts, which a shell does not interpret.
      const bare = commands.join('\n').replace(/'[^']*'|\\'/g, '');
      expect(bare).not.toMatch(/\$\(|`|; ?x/);
    }
  });
});
