import { hash } from 'node:crypto';
import {
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import {
  selectSharedHostFiles,
  compareAttachmentsWithHost,
  restoreHostFiles,
  removeRestoredHostFiles,
} from './restore-host-files.ts';
import { type AttachedFile } from './read-attachments.ts';

let scratch: string;
let root: string;
beforeEach(() => {
  scratch = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-put-back-'));
  root = path.join(scratch, 'host');
  mkdirSync(root);
});
afterEach(() => rmSync(scratch, { recursive: true, force: true }));

const file = (name: string, changes: Partial<AttachedFile> = {}): AttachedFile => ({
  name,
  mode: 0o600,
  bytes: Buffer.from(`bytes of ${name}`),
  wholePath: true,
  ...changes,
});
function onHost(name: string, content: string): void {
  mkdirSync(path.dirname(path.join(root, name)), { recursive: true });
  writeFileSync(path.join(root, name), content);
}
const read = (name: string): string => readFileSync(path.join(root, name), 'utf8');
const fileMode = (name: string): string => (statSync(path.join(root, name)).mode & 0o777).toString(8);

const CA = file('etc/kubernetes/pki/ca.crt', { mode: 0o644 });
const SA = file('etc/kubernetes/pki/sa.key');
const MANIFEST = file('etc/kubernetes/manifests/etcd.yaml');

describe('compareAttachmentsWithHost', () => {
  it('classifies files as missing, different or present on the host', async () => {
    onHost(CA.name, `bytes of ${CA.name}`);
    onHost(SA.name, 'renewed since');
    expect(await compareAttachmentsWithHost([CA, SA, MANIFEST], root)).toEqual({
      missing: [MANIFEST],
      different: [SA.name],
      present: [CA.name],
      elsewhere: [],
    });
  });

  it('ignores files whose original path is unknown', async () => {
    expect(await compareAttachmentsWithHost([file('pki/ca.crt', { wholePath: undefined })], root)).toEqual({
      missing: [],
      different: [],
      present: [],
      elsewhere: [],
    });
  });

  it('resolves symbolic links relative to the mounted root of the host', async () => {
    onHost('data/pki/ca.crt', `bytes of ${CA.name}`);
    mkdirSync(path.join(root, 'etc/kubernetes'), { recursive: true });
    symlinkSync('/data/pki', path.join(root, 'etc/kubernetes/pki'));
    expect((await compareAttachmentsWithHost([CA, SA], root)).present).toEqual([CA.name]);
  });
});

describe('restoreHostFiles', () => {
  it('writes nothing outside the preset locations, whatever a forged snapshot names', async () => {
    const false_ = [
      ...[
        'etc/cron.d/evil',
        'etc/ld.so.preload',
        'etc/systemd/system/evil.service',
        'root/.ssh/authorized_keys',
      ],
      ...['usr/lib/python3/server/tls/x', 'etc/cron.d/server/token', 'etc/kubernetes-not/x'],
    ].map((name) => file(name));
    const link = file('etc/systemd/system/k3s.service', { linkTo: 'evil.service' });
    expect(await restoreHostFiles([...false_, link], root)).toEqual([]);
    expect(readdirSync(root)).toEqual([]);
    const { elsewhere } = await compareAttachmentsWithHost([...false_, link, SA], root);
    expect(elsewhere).toEqual([...false_, link].map(({ name }) => name));
  });

  it('can be undone: unchanged files and the folders created for them are removed', async () => {
    onHost('etc/kubernetes/admin.conf', 'mine');
    const current = file('var/lib/kubelet/pki/kubelet-client-current.pem', {
      linkTo: 'kubelet-client-2026.pem',
    });
    const put = [CA, SA, current];
    await restoreHostFiles(put, root);
    onHost(SA.name, 'renewed since');
    const notes = put.map(({ name, bytes, linkTo }) => ({
      name,
      linkTo,
      sha256: hash('sha256', bytes, 'hex'),
    }));
    const folders = ['var', 'var/lib', 'var/lib/kubelet', 'var/lib/kubelet/pki', 'etc/kubernetes/pki'];
    expect(await removeRestoredHostFiles(notes, folders, root)).toEqual([SA.name]);
    expect(await removeRestoredHostFiles(notes, folders, root)).toEqual([SA.name]);
    expect(readdirSync(root)).toEqual(['etc']);
    expect(readdirSync(path.join(root, 'etc/kubernetes')).sort()).toEqual(['admin.conf', 'pki']);
    expect(readdirSync(path.join(root, 'etc/kubernetes/pki'))).toEqual(['sa.key']);
  });

  it('writes missing files to their original paths, with their modes and suitable folder modes', async () => {
    const token = file('var/lib/rancher/k3s/server/token');
    expect(await restoreHostFiles([MANIFEST, CA, SA, token], root)).toEqual(
      // The manifest comes last, because it starts a pod that needs the other files.
      [CA, SA, token, MANIFEST].map(({ name }) => path.join(root, name)),
    );
    expect([read(CA.name), fileMode(CA.name), fileMode(SA.name)]).toEqual([
      `bytes of ${CA.name}`,
      '644',
      '600',
    ]);
    expect(['etc/kubernetes', 'etc/kubernetes/pki', 'etc/kubernetes/manifests'].map(fileMode)).toEqual([
      '755',
      '755',
      '700',
    ]);
    expect(['var/lib/rancher/k3s', 'var/lib/rancher/k3s/server'].map(fileMode)).toEqual(['755', '700']);
    expect(readdirSync(path.join(root, 'etc/kubernetes/pki'))).toEqual(['ca.crt', 'sa.key']);
    expect(await restoreHostFiles([MANIFEST, CA, SA, token], root)).toEqual([]);
  });

  it('does not touch existing files, or files that no preset attached', async () => {
    onHost(SA.name, 'mine');
    expect(await restoreHostFiles([SA, file('pki/x', { wholePath: undefined })], root)).toEqual([]);
    expect(read(SA.name)).toBe('mine');
    expect(readdirSync(root)).toEqual(['etc']);
  });

  it('recreates the symbolic link that the kubelet requires for its certificate', async () => {
    const current = file('var/lib/kubelet/pki/kubelet-client-current.pem', {
      linkTo: 'kubelet-client-2026-01-01-00-00-00.pem',
    });
    await restoreHostFiles([current], root);
    expect(readlinkSync(path.join(root, current.name))).toBe(current.linkTo);
    expect(read(current.name)).toBe(`bytes of ${current.name}`);
    expect((await compareAttachmentsWithHost([current], root)).present).toEqual([current.name]);
  });

  it('writes to the target of a dangling symbolic link', async () => {
    onHost('etc/kubernetes/pki/x', '');
    symlinkSync('../../../keys/sa.key', path.join(root, SA.name));
    mkdirSync(path.join(root, 'keys'));
    await restoreHostFiles([SA], root);
    expect(read('keys/sa.key')).toBe(`bytes of ${SA.name}`);
    expect(lstatSync(path.join(root, SA.name)).isSymbolicLink()).toBe(true);
  });

  it('never writes outside the root, whatever the names and links are', async () => {
    const outside = path.join(scratch, 'outside');
    mkdirSync(outside);
    symlinkSync('../outside', path.join(root, 'etc'));
    symlinkSync(outside, path.join(root, 'var'));
    await restoreHostFiles([file('etc/kubernetes/x'), file('var/lib/kubelet/x')], root);
    expect(readdirSync(outside)).toEqual([]);
    expect(read('outside/kubernetes/x')).toBe('bytes of etc/kubernetes/x');
    for (const bad of [file('../x'), file('/x'), file('etc/kubernetes/b', { linkTo: '../x' })]) {
      await expect(restoreHostFiles([bad], root)).rejects.toMatchObject({ code: 'restore.bad-attachment' });
    }
    expect(readdirSync(scratch).sort()).toEqual(['host', 'outside']);
  });

  it('reports a file that it cannot write, and a loop of symbolic links', async () => {
    onHost('etc/kubernetes', 'a file');
    await expect(restoreHostFiles([{ ...CA, name: 'etc/kubernetes/pki/ca.crt' }], root)).resolves.toEqual([]);
    symlinkSync('var', path.join(root, 'var'));
    await expect(restoreHostFiles([file('var/lib/kubelet/x')], root)).rejects.toMatchObject({
      code: 'restore.attachments-failed',
      message: expect.stringContaining('ELOOP') as string,
    });
    const long = 'x'.repeat(300);
    await expect(restoreHostFiles([file(`etc/rancher/k3s/${long}`)], root)).rejects.toMatchObject({
      code: 'restore.attachments-failed',
    });
  });
});

const named = (name: string, wholePath = true) => ({ name, wholePath, mode: 0o600, bytes: Buffer.alloc(0) });

describe('selectSharedHostFiles', () => {
  it.each([
    'etc/kubernetes/pki/ca.key',
    'etc/kubernetes/pki/sa.pub',
    'etc/kubernetes/pki/etcd/ca.crt',
    'etc/kubernetes/ssl/front-proxy-ca.crt',
    'etc/kubernetes/enc/encryption.yaml',
    'var/lib/rancher/k3s/server/token',
  ])('includes a file that all control-plane hosts share: %s', (name) => {
    expect(selectSharedHostFiles([named(name)])).toHaveLength(1);
  });

  it.each([
    'etc/kubernetes/pki/apiserver.crt',
    'etc/kubernetes/pki/etcd/peer.key',
    'etc/kubernetes/manifests/etcd.yaml',
    'etc/kubernetes/kubelet.conf',
    'etc/rancher/node/password',
    'var/lib/kubelet/pki/kubelet-client-current.pem',
    'var/lib/rancher/k3s/server/tls/server-ca.crt',
    'etc/kubernetes/static-pod-resources/etcd-pod-3/etcd-pod.yaml',
  ])('excludes a file that is specific to one host or regenerated by its server: %s', (name) => {
    expect(selectSharedHostFiles([named(name)])).toEqual([]);
  });

  it('excludes files that no preset attached', () => {
    expect(selectSharedHostFiles([named('etc/kubernetes/pki/ca.key', false)])).toEqual([]);
  });
});
