import { describeHowToProtectNewHosts } from './protect-new-hosts.ts';

const options = { ssh: 'cp1,cp4', store: 's3://backups/prod?lock=compliance:30d' };

describe('the command that protects new hosts', () => {
  it("asks for the hosts' own access key, and leaves the terms of the lock to the stored policy", () => {
    expect(describeHowToProtectNewHosts('s3', options).command).toBe(
      'etcd-kloset setup --ssh cp1,cp4 --store s3://backups/prod --host-credentials ACCESS_KEY_FILE',
    );
  });

  it.each([
    ['sftp', 'sftp://nas/prod'],
    ['local', '/srv/prod'],
  ] as const)('has the consent that a store of the kind %s always needs', (kind, store) => {
    expect(describeHowToProtectNewHosts(kind, { ...options, store }).command).toContain(' --allow-delete');
  });

  it('needs no access key if a host has kept its installation', () => {
    expect(describeHowToProtectNewHosts('s3', options, 'cp1')).toEqual({
      action: expect.stringContaining('the access key and the channels of cp1') as string,
      command: 'etcd-kloset setup --ssh cp1,cp4 --store s3://backups/prod',
    });
  });
});
