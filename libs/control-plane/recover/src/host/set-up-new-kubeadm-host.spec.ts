import { adaptFilesToNewHost } from './set-up-new-kubeadm-host.ts';

const file = (name: string, text = '') => ({ name, mode: 0o600, bytes: Buffer.from(text), wholePath: true });

it("a recovery gives a blank host the old host's files with its own name and address, and none of the old host's keys", () => {
  const manifest = (name: string, address: string): string =>
    `- --name=${name}\n- --initial-cluster=cp10=https://10.0.0.10:2380,${name}=https://${address}:2380\n- --listen=https://${address}:2379\n`;
  const { files } = adaptFilesToNewHost(
    [
      file('etc/kubernetes/etcd-kloset-held-manifests/etcd.yaml', manifest('cp1', '10.0.0.1')),
      file('etc/kubernetes/pki/ca.key', '10.0.0.1'),
      ...['pki/etcd/peer.key', 'pki/apiserver.key', 'kubelet.conf'].map((name) =>
        file(`etc/kubernetes/${name}`),
      ),
      file('var/lib/kubelet/pki/kubelet-client-current.pem'),
    ],
    { name: 'cp1', address: '10.0.0.1' },
    { name: 'new', address: '10.0.9.9' },
  );
  expect(files.map(({ bytes }) => Buffer.from(bytes).toString())).toEqual([
    manifest('new', '10.0.9.9'),
    '10.0.0.1',
  ]);
});
