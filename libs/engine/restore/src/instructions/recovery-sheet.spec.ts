import { formatRecoverySheet, type SheetFacts } from './recovery-sheet.ts';

const format = (facts: SheetFacts): string =>
  formatRecoverySheet({ id: 'abc', kind: 's3', address: 's3://backups', hasIdentity: true }, 'prod', facts);

describe('the recovery sheet', () => {
  it("names the installation's hosts, key file, member and retention", () => {
    const sheet = format({
      hosts: ['admin@etcd1'],
      apiServers: ['cp1'],
      keyOption: { keyFile: 'owner.key' },
      hostOptions: { member: 'etcd.service' },
      setupArguments: ['--keep-daily', '365'],
    });
    expect(sheet).toMatch(
      /recover --ssh admin@etcd1 --api-servers cp1 --member etcd.service .* --key-file owner.key\n/,
    );
    expect(sheet).toMatch(/setup --ssh cp1,admin@etcd1 .* --keep-daily 365\n/);
    expect(sheet).toMatch(/recover --rehearse --ssh SPARE .* --key-file owner.key$/);
  });

  it('mentions Kubernetes only to its users', () => {
    expect(format({ distribution: 'etcd' })).not.toMatch(/kube|k3s/i);
  });

  it('offers a drill, and no undo, if the distribution restores etcd itself', () => {
    const sheet = format({ distribution: 'k3s' });
    expect(sheet).toContain('etcd-kloset drill');
    expect(sheet).not.toMatch(/--undo|--rehearse|kubeadm/);
  });
});
