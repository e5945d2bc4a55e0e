import { detectEtcdMember } from './detect-etcd-member.ts';
import { createTestHost } from './spec-support/test-host.ts';
import { OPENSHIFT_HOST } from './spec-support/openshift-files.ts';

describe('detectEtcdMember on an OpenShift host', () => {
  it('detects an etcd that a script starts, with its settings from variables', async () => {
    using host = createTestHost(OPENSHIFT_HOST);
    const resources = '/etc/kubernetes/static-pod-resources';
    expect(await detectEtcdMember(host)).toMatchObject({
      missing: [],
      warnings: [],
      member: {
        kind: 'openshift',
        name: 'master-0',
        peerUrls: ['https://10.0.0.1:2380'],
        // The advertised URL is only known at run time, so only the loopback URL is listed.
        clientUrls: ['https://127.0.0.1:2379'],
        tls: { certFile: `${resources}/etcd-certs/secrets/etcd-all-certs/etcd-peer-master-0.crt` },
        dataDir: '/var/lib/etcd',
        version: undefined,
        manifests: [
          '/etc/kubernetes/manifests/kube-apiserver-pod.yaml',
          '/etc/kubernetes/manifests/etcd-pod.yaml',
        ],
        apiServer: {
          etcdPrefix: 'kubernetes.io',
          encryptionConfig: `${resources}/kube-apiserver-pod-7/secrets/encryption-config/encryption-config`,
        },
        etcdServers: ['https://10.0.0.1:2379', 'https://localhost:2379'],
      },
    });
  });
});
