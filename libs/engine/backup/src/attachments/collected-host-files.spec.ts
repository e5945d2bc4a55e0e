import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import {
  createCredentialRing,
  createMasterBundle,
  decryptOwnerOnlyAttachment,
  issueWriterCredential,
  createOwnerRing,
} from '@etcd-kloset/kloset';
import { HostFileCollector, readCollectedHostFiles } from './collected-host-files.ts';
import { type EncryptedAttachment } from './read-attachments.ts';

const bundle = createMasterBundle();
const writer = createCredentialRing(issueWriterCredential(bundle));
const CA_KEY = 'etc/kubernetes/pki/ca.key';

let root: string;
let outputFile: string;
let collector: HostFileCollector;
let warnings: string[];
beforeEach(() => {
  root = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-collector-'));
  outputFile = path.join(root, 'files.json');
  warnings = [];
  mkdirSync(path.join(root, 'etc/kubernetes/pki'), { recursive: true });
  writeFileSync(path.join(root, CA_KEY), 'the private key', { mode: 0o600 });
  const openKeyRing = () => Promise.resolve(writer);
  collector = new HostFileCollector({
    preset: 'kubeadm',
    root,
    cluster: 'prod',
    openKeyRing,
    outputFile,
    log: () => undefined,
  });
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

const read = (cluster = 'prod'): Promise<EncryptedAttachment[]> =>
  readCollectedHostFiles(outputFile, writer, cluster, (warning) => warnings.push(warning));
const decrypt = async (
  { name, encrypted }: EncryptedAttachment,
  ring = createOwnerRing(bundle),
): Promise<string> =>
  Buffer.from(await decryptOwnerOnlyAttachment(ring, ring.getClusterId('prod'), encrypted, name)).toString();

describe('collected host files', () => {
  it('keep their paths, modes and links, and only the owner can decrypt them', async () => {
    symlinkSync('ca.key', path.join(root, 'etc/kubernetes/pki/link.key'));
    await collector.collectToEncryptedFile();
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
    await collector.collectToEncryptedFile();
    expect(await read()).toContainEqual(expect.objectContaining({ name, kubernetesVersion: '1.34.3' }));
  });

  it('are encrypted again only after a change, so that snapshots share them', async () => {
    await collector.collectToEncryptedFile();
    const first = readFileSync(outputFile, 'utf8');
    await collector.collectToEncryptedFile();
    expect(readFileSync(outputFile, 'utf8')).toBe(first);
    writeFileSync(path.join(root, CA_KEY), 'a new key');
    await collector.collectToEncryptedFile();
    expect(await Promise.all((await read()).map((file) => decrypt(file)))).toEqual(['a new key']);
  });

  it('are replaced by a warning with the cause while they cannot be read', async () => {
    await collector.collectToEncryptedFile();
    rmSync(path.join(root, CA_KEY));
    await collector.collectToEncryptedFile();
    expect(await read()).toEqual([]);
    expect(warnings).toEqual([expect.stringMatching(/no host files: this is not a control-plane host/)]);
    writeFileSync(path.join(root, CA_KEY), 'the private key', { mode: 0o600 });
    await collector.collectToEncryptedFile();
    expect(await read()).toHaveLength(1);
  });

  it('are left out with a warning if the file is missing, malformed or for another cluster', async () => {
    expect(await read()).toEqual([]);
    writeFileSync(outputFile, '{}');
    expect(await read()).toEqual([]);
    await collector.collectToEncryptedFile();
    expect(await read('staging')).toEqual([]);
    expect(warnings).toEqual([
      expect.stringContaining('ENOENT'),
      expect.stringContaining('another format'),
      expect.stringContaining('another store or cluster'),
    ]);
  });
});
