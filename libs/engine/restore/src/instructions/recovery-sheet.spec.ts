import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { formatRecoverySheet, type SheetFacts } from './recovery-sheet.ts';

const format = (facts: SheetFacts): string =>
  formatRecoverySheet({ id: 'abc', kind: 's3', address: 's3://backups', hasIdentity: true }, 'prod', facts);

describe('the recovery sheet', () => {
  it("names the installation's hosts, key file, member and consent to delete", () => {
    const sheet = format({
      hosts: ['admin@etcd1'],
      apiServers: ['cp1'],
      keyOption: { keyFile: 'owner.key' },
      hostOptions: { member: 'etcd.service' },
      setupOptions: { allowDelete: true },
    });
    expect(sheet).toMatch(
      /recover --ssh admin@etcd1 --api-servers cp1 --member etcd.service .* --key-file owner.key\n/,
    );
    expect(sheet).toMatch(/setup --ssh cp1,admin@etcd1 .* --key-file owner.key --allow-delete /);
    expect(sheet).toMatch(/recover --rehearse --ssh SPARE .* --key-file owner.key$/);
  });

  it("never lets `setup` give the administrator's S3 access key to new hosts", () => {
    expect(format({ setupOptions: {} })).toMatch(/setup .* --host-credentials ACCESS_KEY_FILE\n/);
    expect(format({ setupOptions: { hostCredentials: 'hosts.csv' } })).toMatch(
      /setup .* --host-credentials hosts.csv\n/,
    );
    const sftp = { id: 'abc', kind: 'sftp', address: 'sftp://nas/etcd', hasIdentity: true } as const;
    expect(formatRecoverySheet(sftp, 'prod', { setupOptions: {} })).toContain(
      '--host-credentials CREDENTIALS_FILE',
    );
  });

  it("expects the hosts' archive beside the owner key, wherever it was during the installation", () => {
    const archive = 'etcd-kloset-0.5.0-linux-arm64.tar.gz';
    const sheet = format({ hostOptions: { sshProgram: `/home/ann/Downloads/${archive}` }, setupOptions: {} });
    expect(sheet).toContain(`the hosts' release archive ${archive} into a folder`);
    expect(new Set(sheet.match(/(?<=--ssh-program )\S+/g))).toEqual(new Set([archive]));
  });

  it.each(['linux-arm64', 'linux-x64'])('installs the archive that runs on a workstation with %s', (own) => {
    const cwd = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-sheet-'));
    try {
      for (const platform of ['linux-arm64', 'linux-x64']) {
        const name = `etcd-kloset-0.5.0-${platform}`;
        mkdirSync(path.join(cwd, name));
        const script = `#!/bin/sh\n${platform === own ? `echo ${platform}` : 'exit 126'}\n`;
        writeFileSync(path.join(cwd, name, 'etcd-kloset'), script, { mode: 0o755 });
        execFileSync('tar', ['-czf', `${name}.tar.gz`, name], { cwd });
        rmSync(path.join(cwd, name), { recursive: true });
      }
      const install = /^ +\.tar\.gz +(.*)/m.exec(format({}))![1]!;
      const output = execFileSync('sh', ['-c', `${install}\netcd-kloset`], { cwd, encoding: 'utf8' });
      expect(output).toBe(`${own}\n${own}\n`);
    } finally {
      rmSync(cwd, { recursive: true });
    }
  });

  it('restores each member of an etcd that no unit describes, and tests itself with a drill', () => {
    const sheet = format({
      restoreOptions: { name: 'a', initialCluster: 'a=http://a:2380,b=http://b:2380' },
    });
    expect(sheet).toMatch(
      /restore latest .* --name a --initial-cluster [^]*other members[^]*etcd-kloset drill/,
    );
    expect(sheet).not.toMatch(/etcd-kloset recover|kube/);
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
