import { detectEtcdMember } from '../detect-etcd-member.ts';
import { createTestHost } from '../spec-support/test-host.ts';

describe('detectEtcdMember on a k0s host', () => {
  it("names k0s, and advises a backup with the paths of the controller's data directory", async () => {
    using host = createTestHost({
      '/etc/systemd/system/k0scontroller.service':
        '[Service]\nExecStart=/usr/local/bin/k0s controller --enable-worker=true --data-dir=/srv/k0s\n',
    });
    await expect(detectEtcdMember(host)).rejects.toMatchObject({
      code: 'host.unsupported',
      advice: expect.stringMatching(
        /--cacert \/srv\/k0s\/pki\/etcd\/ca\.crt .*k0s stop.* \/srv\/k0s\/etcd /,
      ) as string,
    });
  });

  it('says that a controller with SQLite has no etcd', async () => {
    using host = createTestHost({ '/var/lib/k0s/pki/ca.key': '', '/var/lib/k0s/db/state.db': '' });
    await expect(detectEtcdMember(host)).rejects.toMatchObject({ code: 'host.no-etcd' });
  });

  it('does not take a worker for a controller', async () => {
    using host = createTestHost({ '/var/lib/k0s/pki/ca.crt': '' });
    expect(await detectEtcdMember(host)).toMatchObject({ member: undefined });
  });
});
