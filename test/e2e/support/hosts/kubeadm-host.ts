/* The files of a kubeadm control-plane host whose etcd member is a real process of the test. */
import { generateKeyPairSync, hash } from 'node:crypto';
import { mkdirSync, readFileSync, utimesSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { type CertificateFiles, type EtcdCluster, type EtcdMember } from '@etcd-kloset/testing';

export const CA_KEY_TEXT = 'the private key of the certificate authority';
const PKI = '/etc/kubernetes/pki';

interface HostOptions {
  readonly etcd: EtcdCluster;
  readonly member: Pick<EtcdMember, 'name' | 'endpoint' | 'peerUrl'>;
  readonly serviceAccountKey: string;
  /** Default: kubeadm's. */
  readonly clusterName?: string;
  readonly apiServerUrl?: string;
}

export function generateServiceAccountKey(): string {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
  return privateKey.export({ type: 'sec1', format: 'pem' });
}

export class KubeadmHost {
  readonly root: string;

  constructor(root: string, options: HostOptions) {
    const { etcd, member, serviceAccountKey, clusterName = 'kubernetes' } = options;
    const { apiServerUrl = 'https://127.0.0.1:1' } = options;
    const { cert, key } = etcd.clientCertificate!;
    const encode = (file: string): string => readFileSync(file, 'base64');
    this.root = root;
    this.#writePod('etcd', '3.5.16-0', [
      `--name=${member.name}`,
      '--data-dir=/var/lib/etcd',
      `--listen-client-urls=${member.endpoint}`,
      `--initial-advertise-peer-urls=${member.peerUrl}`,
      `--trusted-ca-file=${PKI}/etcd/ca.crt`,
    ]);
    this.setKubernetesVersion('v1.33.1');
    this.write('/etc/machine-id', hash('md5', root));
    this.write(`${PKI}/ca.key`, CA_KEY_TEXT);
    this.write(`${PKI}/sa.key`, serviceAccountKey);
    this.write(`${PKI}/etcd/ca.crt`, readFileSync(etcd.certificates!.ca, 'utf8'));
    this.setClientCertificate(etcd.clientCertificate!);
    this.write('/var/lib/kubelet/config.yaml', 'staticPodPath: /etc/kubernetes/manifests\n');
    const cluster = { server: apiServerUrl, 'certificate-authority-data': encode(etcd.certificates!.ca) };
    const user = { 'client-certificate-data': encode(cert), 'client-key-data': encode(key) };
    this.write(
      '/etc/kubernetes/admin.conf',
      JSON.stringify({
        'current-context': 'admin',
        contexts: [{ name: 'admin', context: { cluster: clusterName, user: 'admin' } }],
        clusters: [{ name: clusterName, cluster }],
        users: [{ name: 'admin', user }],
      }),
    );
  }

  write(file: string, text: string): void {
    mkdirSync(path.dirname(path.join(this.root, file)), { recursive: true });
    writeFileSync(path.join(this.root, file), text, { mode: 0o600 });
  }

  setKubernetesVersion(version: string, ...flags: string[]): void {
    this.#writePod('kube-apiserver', version, [
      '--advertise-address=127.0.0.1',
      `--service-account-signing-key-file=${PKI}/sa.key`,
      ...flags,
    ]);
  }

  /** A join job starts a round when it sees this. */
  touchManifests(): void {
    const now = new Date();
    utimesSync(path.join(this.root, '/etc/kubernetes/manifests/etcd.yaml'), now, now);
  }

  setClientCertificate({ cert, key }: CertificateFiles): void {
    this.write(`${PKI}/etcd/healthcheck-client.crt`, readFileSync(cert, 'utf8'));
    this.write(`${PKI}/etcd/healthcheck-client.key`, readFileSync(key, 'utf8'));
  }

  #writePod(name: string, version: string, flags: readonly string[]): void {
    const folders = [PKI, ...(name === 'etcd' ? ['/var/lib/etcd'] : [])];
    const container = {
      name,
      image: `registry.k8s.io/${name}:${version}`,
      command: [name, ...flags],
      volumeMounts: folders.map((mountPath, index) => ({ name: `v${index}`, mountPath })),
    };
    const volumes = folders.map((folder, index) => ({ name: `v${index}`, hostPath: { path: folder } }));
    this.write(
      `/etc/kubernetes/manifests/${name}.yaml`,
      JSON.stringify({
        apiVersion: 'v1',
        kind: 'Pod',
        metadata: { name, namespace: 'kube-system' },
        spec: { hostNetwork: true, containers: [container], volumes },
      }),
    );
  }
}
