import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import {
  createCredentialRing,
  createMasterBundle,
  decryptOwnerOnlyAttachment,
  issueWriterCredential,
  createOwnerRing,
} from '@etcd-kloset/kloset';
import { collectHostFiles } from './collected-host-files.ts';
import { parseJoinedHostFiles } from './encrypted-host-files.ts';
import { type EncryptedAttachment } from './read-attachments.ts';

const bundle = createMasterBundle();
const writer = createCredentialRing(issueWriterCredential(bundle));
const CA_KEY = 'etc/kubernetes/pki/ca.key';

let root: string;
beforeEach(() => {
  root = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-collector-'));
  mkdirSync(path.join(root, 'etc/kubernetes/pki'), { recursive: true });
  writeFileSync(path.join(root, CA_KEY), 'the private key', { mode: 0o600 });
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

const collect = (): ReturnType<typeof collectHostFiles> =>
  collectHostFiles('kubeadm', root, writer, writer.getClusterId('prod'));
const read = async (): Promise<EncryptedAttachment[]> =>
  parseJoinedHostFiles(JSON.stringify((await collect()).encrypt()), () => undefined);
const decrypt = async (
  { name, encrypted }: EncryptedAttachment,
  ring = createOwnerRing(bundle),
): Promise<string> =>
  Buffer.from(await decryptOwnerOnlyAttachment(ring, ring.getClusterId('prod'), encrypted, name)).toString();

describe('collected host files', () => {
  it('keep their paths, modes and links, and only the owner can decrypt them', async () => {
    symlinkSync('ca.key', path.join(root, 'etc/kubernetes/pki/link.key'));
    const files = await read();
    expect(files).toMatchObject([
      { name: CA_KEY, mode: 0o600, wholePath: true },
      { name: 'etc/kubernetes/pki/link.key', linkTo: 'ca.key' },
    ]);
    expect(await decrypt(files[0]!)).toBe('the private key');
    await expect(decrypt(files[0]!, writer)).rejects.toMatchObject({ code: 'key.needs-owner' });
  });

  it("show the API server's version, which the services cannot read from the encrypted manifest", async () => {
    const name = 'etc/kubernetes/manifests/kube-apiserver.yaml';
    const spec = {
      containers: [{ name: 'kube-apiserver', image: 'registry.k8s.io/kube-apiserver:v1.34.3' }],
    };
    mkdirSync(path.join(root, path.dirname(name)));
    writeFileSync(path.join(root, name), JSON.stringify({ apiVersion: 'v1', kind: 'Pod', spec }));
    expect(await read()).toContainEqual(expect.objectContaining({ name, kubernetesVersion: '1.34.3' }));
  });

  it('keep their fingerprint until they change, so that snapshots share them', async () => {
    const { fingerprint } = await collect();
    expect((await collect()).fingerprint).toBe(fingerprint);
    writeFileSync(path.join(root, CA_KEY), 'a new key');
    expect((await collect()).fingerprint).not.toBe(fingerprint);
    expect(await Promise.all((await read()).map((file) => decrypt(file)))).toEqual(['a new key']);
  });

  it("are refused if the job's container lacks a folder of a static pod", async () => {
    const spec = {
      containers: [{ name: 'haproxy', volumeMounts: [{ name: 'rules', mountPath: '/rules' }] }],
      volumes: [{ name: 'rules', hostPath: { path: '/etc/haproxy' } }],
    };
    mkdirSync(path.join(root, 'etc/kubernetes/manifests'));
    writeFileSync(path.join(root, 'etc/kubernetes/manifests/haproxy.yaml'), JSON.stringify({ spec }));
    await expect(collect()).rejects.toMatchObject({ code: 'host.not-mounted' });
    mkdirSync(path.join(root, 'etc/haproxy'));
    writeFileSync(path.join(root, 'etc/haproxy/haproxy.cfg'), 'the rules');
    expect(await read()).toContainEqual(expect.objectContaining({ name: 'etc/haproxy/haproxy.cfg' }));
  });

  it('are refused with the cause on a host without them', async () => {
    rmSync(path.join(root, CA_KEY));
    await expect(collect()).rejects.toThrow('this is not a control-plane host');
  });
});
