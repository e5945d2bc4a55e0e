import { execFile } from 'node:child_process';
import { chmodSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { detectEtcdMember } from './detect-etcd-member.ts';
import { type FoundHost } from './host-member.ts';
import { KUBEADM_ETCD, KUBEADM_HOST } from './spec-support/kubeadm-files.ts';
import { createTestHost, type TestHostFile } from './spec-support/test-host.ts';

const ETCD = '/etc/kubernetes/manifests/etcd.yaml';
const { [ETCD]: _, ...WITHOUT_ETCD } = KUBEADM_HOST;

async function found(files: Readonly<Record<string, TestHostFile>>): Promise<FoundHost> {
  using host = createTestHost(files);
  return await detectEtcdMember(host);
}

describe('detectEtcdMember on an unusual or broken host', () => {
  it('lists the searched folders when it finds no member', async () => {
    const nothing = await found({});
    expect(nothing.member).toBeUndefined();
    expect(nothing.looked).toEqual(
      expect.arrayContaining([
        '/etc/kubernetes/manifests',
        '/var/lib/rancher/k3s',
        '/etc/systemd/system',
        '/home/core/assets/manifests-stopped',
      ]),
    );
  });

  it("reports the API server's etcd endpoints when there is no local member", async () => {
    expect(await found(WITHOUT_ETCD)).toMatchObject({
      member: undefined,
      warnings: ['The API server on this host uses the etcd at https://127.0.0.1:2379.'],
    });
  });

  it("fails with the line number if etcd's manifest is malformed", async () => {
    const broken = KUBEADM_ETCD.replace('    - etcd\n', '    - "etcd\n');
    await expect(found({ ...KUBEADM_HOST, [ETCD]: broken })).rejects.toMatchObject({
      code: 'host.malformed',
      message: expect.stringMatching(/etcd\.yaml is not valid YAML: line \d+: /) as string,
    });
  });

  it('only warns about another malformed manifest', async () => {
    const { member, warnings } = await found({ ...KUBEADM_HOST, '/etc/kubernetes/manifests/x.yaml': 'a: [' });
    expect(member?.name).toBe('node-1');
    expect(warnings).toEqual([expect.stringMatching(/x\.yaml is not valid YAML: line 1: /)]);
  });

  it('tolerates other files in the manifest folder', async () => {
    const odd = {
      'alias.yaml': 'a: *nowhere\n',
      'empty.yaml': '',
      'number.json': '5',
      'odd.yaml':
        'kind: Pod\nmetadata: x\nspec: { containers: [null, 7, { command: 5, args: { a: 1 }, env: [x] }] }\n',
      'binary.bin': new Uint8Array([0, 255, 1, 2, 0, 0, 200]),
      'folder/etcd.yaml': KUBEADM_ETCD,
    };
    const files = Object.entries(odd).map(
      ([name, file]) => [`/etc/kubernetes/manifests/${name}`, file] as const,
    );
    const { member, warnings } = await found({ ...KUBEADM_HOST, ...Object.fromEntries(files) });
    expect(member?.name).toBe('node-1');
    expect(warnings[0]).toMatch(/alias\.yaml is not valid YAML: .*nowhere/);
  });

  it("finds a manifest that was moved out of the kubelet's folder, and warns", async () => {
    for (const moved of [
      '/etc/kubernetes/etcd.yaml',
      '/etc/kubernetes/manifests.stopped/etcd.yaml',
      '/root/etcd.yaml.bak',
      '/etc/kubernetes/tmp/kubeadm-backup-manifests-2026-01-02-03-04-05/etcd.yaml',
    ]) {
      expect(await found({ ...WITHOUT_ETCD, [moved]: KUBEADM_ETCD })).toMatchObject({
        member: { configuredIn: moved, name: 'node-1' },
        warnings: [`etcd's manifest is at ${moved}, outside the kubelet's folder /etc/kubernetes/manifests.`],
      });
    }
  });

  it('lists the running control plane of a member whose manifest was moved, and not its old copies', async () => {
    const apiServer = '/etc/kubernetes/manifests/kube-apiserver.yaml';
    const { member: running } = await found(KUBEADM_HOST);
    const { member } = await found({
      ...WITHOUT_ETCD,
      '/root/etcd.yaml': KUBEADM_ETCD,
      '/root/kube-apiserver.yaml': KUBEADM_HOST[apiServer],
    });
    expect(member?.manifests).toContain(apiServer);
    expect(member?.manifests).toEqual(running!.manifests.with(-1, '/root/etcd.yaml'));
  });

  it('treats a copy beside the manifest as the same member, and lists both files', async () => {
    const { member } = await found({ ...KUBEADM_HOST, [`${ETCD}.bak`]: KUBEADM_ETCD });
    expect(member?.configuredIn).toBe(ETCD);
    expect(member?.manifests.slice(-2)).toEqual([`${ETCD}.bak`, ETCD]);
  });

  it('requires --member when manifests start two members', async () => {
    const events = KUBEADM_ETCD.replaceAll('/var/lib/etcd', '/var/lib/etcd-events');
    await expect(
      found({ ...KUBEADM_HOST, '/etc/kubernetes/manifests/events.yaml': events }),
    ).rejects.toMatchObject({
      code: 'host.several',
      advice: `Select one, for example with --member ${ETCD}.`,
    });
  });

  it('never reads outside the given root', async () => {
    const outside = { link: '../../../../../../../../etc/kubernetes/elsewhere/etcd.yaml' };
    const { member } = await found({
      ...WITHOUT_ETCD,
      [ETCD]: outside,
      '/etc/kubernetes/elsewhere/etcd.yaml': KUBEADM_ETCD.replace(
        'path: /var/lib/etcd',
        'path: /../../srv/../d',
      ),
    });
    expect(member).toMatchObject({ name: 'node-1', dataDir: '/d' });
  });

  it('names an unreadable file and advises running as root', async () => {
    using host = createTestHost(KUBEADM_HOST);
    chmodSync(host.root, 0o755);
    chmodSync(path.join(host.root, ETCD), 0);
    // Root can read everything, so the child process drops its privileges after it has loaded the module.
    const script = `
      const { detectEtcdMember } = await import(${JSON.stringify(path.join(import.meta.dirname, 'detect-etcd-member.ts'))});
      if (process.getuid() === 0) {
        process.setgid(65534);
        process.setuid(65534);
      }
      const error = await detectEtcdMember({ root: ${JSON.stringify(host.root)} }).catch((thrown) => thrown);
      process.stdout.write(JSON.stringify([error.code, error.message, error.advice]));
    `;
    const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', script]);
    expect(JSON.parse(stdout)).toEqual([
      'host.unreadable',
      `${ETCD} cannot be read (EACCES).`,
      'Run this as root.',
    ]);
  });
});
