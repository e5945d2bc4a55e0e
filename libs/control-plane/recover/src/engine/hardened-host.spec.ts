import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { type AttachedFile, restoreHostFiles } from '@etcd-kloset/restore';
import { detectAttachedLayout } from '../host/attached-layout.ts';
import { selectAttachmentsForHost, selectFilesForSameIdentity } from '../host/restore-attachments.ts';
import {
  listReplacementFiles,
  listReplacementRemarks,
  type Membership,
  planReplacement,
} from './blank-hosts.ts';
import { type Host } from './hosts.ts';
import { planApiServer } from './rehearsal/plan-api-server.ts';

const folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-hardened-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

function issue(commonName: string, altName: string): { certificate: string; key: string } {
  const [certificate, key] = [path.join(folder, 'certificate'), path.join(folder, 'key')];
  const words = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=${commonName} -addext basicConstraints=CA:FALSE -addext subjectAltName=${altName}`;
  execFileSync('openssl', [...words.split(' '), '-out', certificate, '-keyout', key], { stdio: 'ignore' });
  return { certificate: readFileSync(certificate, 'utf8'), key: readFileSync(key, 'utf8') };
}

function formatPod(name: string, flags: readonly string[], mounts: readonly string[], image = name): string {
  const volumeMounts = mounts.map((mount) => ({ name: mount, mountPath: mount }));
  const volumes = mounts.map((mount) => ({ name: mount, hostPath: { path: mount } }));
  const containers = [{ name, image, command: [name, ...flags], volumeMounts }];
  return JSON.stringify({ metadata: { name }, spec: { containers, volumes } }, undefined, 1);
}

const K = 'etc/kubernetes';
const formatEtcd = (name: string): string =>
  formatPod(
    'etcd',
    [`--name=${name}`, '--data-dir=/var/lib/etcd', '--initial-advertise-peer-urls=https://10.0.0.1:2380'],
    ['/var/lib/etcd'],
  ).replace(`${name}",`, `${name}" ,`);

function listFiles(omittedName?: string): AttachedFile[] {
  const [server, kubelet, webhook] = [
    issue('kube-apiserver', 'IP:10.0.0.1'),
    issue('system:node:cp1', 'DNS:none'),
    issue('webhook-client', 'DNS:webhook'),
  ];
  return Object.entries({
    [`${K}/a/manifests/kube-apiserver.yaml`]: formatPod('kube-apiserver', [], [], 'stale'),
    [`${K}/a/manifests/etcd.yaml`]: formatEtcd('cp2'),
    [`${K}/manifests/etcd.yaml`]: formatEtcd('cp1'),
    [`${K}/manifests/kube-apiserver.yaml`]: formatPod('kube-apiserver', [], [`/${K}/admission`]),
    [`${K}/manifests/haproxy.yaml`]: formatPod('haproxy', [], ['/etc/haproxy/haproxy.cfg']),
    [`${K}/admission/podsecurity.yaml`]: 'kind: PodSecurityConfiguration',
    [`${K}/pki/ca.key`]: 'shared',
    [`${K}/webhook/client.pem`]: webhook.certificate + webhook.key,
    [`${K}/pki.bak/apiserver.crt`]: server.certificate,
    [`${K}/pki.bak/renamed`]: server.key,
    [`${K}/kubelet.conf.bak`]: `client-certificate-data: ${btoa(kubelet.certificate)}\n`,
    [`${K}/pki.tar.gz`]: Buffer.of(0x1f, 0x8b),
    'etc/haproxy/haproxy.cfg': 'server a 10.0.0.1:6443\nserver b 10.0.0.11:6443\n',
    'etc/cron.d/forged': '',
  })
    .filter(([name]) => name !== omittedName)
    .map(([name, content]) => ({ name, mode: 0o600, bytes: Buffer.from(content), wholePath: true }));
}

async function replaceHost(files: readonly AttachedFile[]) {
  const lostHost = { files, ...(await detectAttachedLayout(selectAttachmentsForHost(files, undefined))) };
  const operations = {
    chooseAddress: () => Promise.resolve('10.0.0.8'),
    readText: () => Promise.resolve(''),
    hasFile: () => Promise.resolve(true),
  };
  const host = { name: 'new', hostname: 'new', operations } as unknown as Host;
  const { newHost } = await planReplacement(host, lostHost, []);
  const membership = { choices: { cluster: 'prod' }, members: 'new=https://10.0.0.8:2380' } as Membership;
  return {
    newHost,
    files: listReplacementFiles(lostHost, newHost, membership),
    remarks: listReplacementRemarks('new', lostHost, newHost),
  };
}

async function restore(files: readonly AttachedFile[]): Promise<{ root: string; names: string[] }> {
  const root = mkdtempSync(path.join(folder, 'root-'));
  return { root, names: (await restoreHostFiles(files, root)).map((file) => path.relative(root, file)) };
}

describe('the files of a hardened host with a load balancer', () => {
  it("give a blank host what the pods mount, with its own address, and no copy of the old host's identity", async () => {
    const { newHost, files, remarks } = await replaceHost(listFiles());
    const { root, names } = await restore(files);
    expect(names.filter((name) => !name.includes('manifests/'))).toEqual([
      `${K}/admission/podsecurity.yaml`,
      `${K}/pki/ca.key`,
      `${K}/webhook/client.pem`,
      'etc/haproxy/haproxy.cfg',
    ]);
    expect(readFileSync(path.join(root, 'etc/haproxy/haproxy.cfg'), 'utf8')).toBe(
      'server a 10.0.0.8:6443\nserver b 10.0.0.11:6443\n',
    );
    expect(newHost.otherManifests).toEqual([`/${K}/manifests/haproxy.yaml`]);
    expect(remarks[0]).toContain(
      `/${K}/pki.bak/apiserver.crt, /${K}/pki.bak/renamed, /${K}/kubelet.conf.bak, /${K}/pki.tar.gz`,
    );
  });

  it("cause a warning if they lack the load balancer's configuration, as those of release 0.4 do", async () => {
    expect((await replaceHost(listFiles('etc/haproxy/haproxy.cfg'))).remarks).toContain(
      'Warning: the backup lacks /etc/haproxy/haproxy.cfg, which the static pod of haproxy.yaml mounts',
    );
  });

  it("give another member only the shared keys and the pods' configuration, even if they have a copy of its manifest", async () => {
    const { names } = await restore(selectAttachmentsForHost(listFiles(), 'cp2'));
    expect(names).toEqual([`${K}/admission/podsecurity.yaml`, `${K}/pki/ca.key`]);
  });

  it.each([true, false])(
    'reach outside the preset locations on the local host only if it has a kubelet: %s',
    async (hasKubelet) => {
      const { names } = await restore(selectFilesForSameIdentity(listFiles(), hasKubelet));
      expect(names.filter((name) => !name.startsWith(K))).toEqual(
        hasKubelet ? ['etc/haproxy/haproxy.cfg'] : [],
      );
      expect(names.filter((name) => name.startsWith(`${K}/manifests`))).toEqual([
        `${K}/manifests/haproxy.yaml`,
      ]);
    },
  );

  it("are rehearsed with the kubelet's manifest, and not with a copy", () => {
    expect(planApiServer(listFiles()).image).toBe('kube-apiserver');
  });
});
