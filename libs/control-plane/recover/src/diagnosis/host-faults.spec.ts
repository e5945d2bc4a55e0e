import { type RecoverableMember } from '../host/member-folders.ts';
import { suggestRestart } from './host-faults.ts';

const FOLDER = '/etc/kubernetes/manifests';

describe('the advice to start a static pod of etcd', () => {
  it.each([
    [`${FOLDER}/etcd.yaml`, 'systemctl restart --no-block kubelet'],
    ['/root/etcd.yaml', `mv /root/etcd.yaml ${FOLDER}`],
  ])('with the manifest at %s is `%s`', (manifest, command) => {
    const member = { manifestFolder: FOLDER, manifests: [`${FOLDER}/kube-apiserver.yaml`, manifest] };
    expect(suggestRestart({ name: 'cp1', member: member as unknown as RecoverableMember }).command).toBe(
      command,
    );
  });

  it('restarts a distribution that keeps its manifests in a folder of its own', () => {
    const manifests = ['/var/lib/rancher/rke2/agent/pod-manifests/etcd.yaml'];
    const member = { manifestFolder: FOLDER, manifests, unit: 'rke2-server.service' };
    expect(suggestRestart({ name: 'cp1', member: member as unknown as RecoverableMember }).command).toBe(
      'systemctl restart --no-block rke2-server.service',
    );
  });
});
