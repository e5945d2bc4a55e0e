import { type ApiServerPlan } from '../../host/rehearsal/job.ts';
import { planApiServer } from './plan-api-server.ts';

function plan(flags: readonly string[], files: Record<string, string> = {}): ApiServerPlan {
  const container = {
    image: 'example.com/kube-apiserver:v1.34.0',
    command: ['kube-apiserver', ...flags],
    env: ['GOGC', 'LD_PRELOAD', 'HTTPS_PROXY'].map((name) => ({ name, value: '1' })),
    volumeMounts: [
      { name: 'etcd', mountPath: '/etc/ssl/etcd/ssl' },
      { name: 'keys', mountPath: '/keys.yaml' },
    ],
  };
  const volumes = [
    { name: 'etcd', hostPath: { path: '/etc/ssl/etcd/ssl' } },
    { name: 'keys', hostPath: { path: '/etc/kubernetes/ssl/encryption.yaml' } },
  ];
  const manifest = JSON.stringify({ spec: { containers: [container], volumes } });
  return planApiServer(
    Object.entries({ 'etc/kubernetes/manifests/kube-apiserver.yaml': manifest, ...files }).map(
      ([name, text]) => ({ name, bytes: Buffer.from(text), mode: 0o600, wholePath: true }),
    ),
  );
}

describe('the API server of a rehearsal', () => {
  it("uses only the sandbox's etcd, and keeps its other flags", () => {
    const { command, variables, secretKeyPrefix } = plan([
      '--etcd-servers',
      'https://etcd1:2379',
      '--etcd-servers-overrides=/events#https://etcd2:2379',
      '--etcd-cafile=/ca',
      '--etcd-prefix=/own/',
    ]);
    expect(command.filter((word) => word.includes('etcd'))).toEqual([
      '--etcd-prefix=/own/',
      '--etcd-servers=http://127.0.0.1:2379',
    ]);
    expect(secretKeyPrefix).toBe('/own/secrets/');
    expect(variables).toEqual({ GOGC: '1' });
  });

  it('gets the files of its volumes at their mount paths', () => {
    const files = {
      'etc/kubernetes/ssl/encryption.yaml': 'keys',
      'etc/ssl/etcd/ssl/ca.pem': '',
      'etc/kubernetes/admin.conf': '',
      'etc/kubernetes/kubelet.conf': '',
    };
    expect(plan(['--encryption-provider-config=/keys.yaml'], files)).toMatchObject({
      files: [
        { name: '/keys.yaml' },
        { name: '/etc/ssl/etcd/ssl/ca.pem' },
        { name: '/etc/kubernetes/admin.conf' },
      ],
      encryptionConfig: 'keys',
      missingFiles: [],
    });
  });

  it('names missing files, including those that only a real recovery would read', () => {
    expect(plan(['--etcd-cafile=/etc/ssl/etcd/ssl/ca.pem']).missingFiles).toEqual([
      '/etc/ssl/etcd/ssl/ca.pem',
      '/etc/kubernetes/admin.conf',
    ]);
  });
});
