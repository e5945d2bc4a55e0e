import { sampleSummary } from '@etcd-kloset/snapshot-io/testing';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { newClusterToken } from './data-dir/initial-cluster.ts';
import { buildGenericEtcdutlCommand, buildEtcdutlCommands } from './etcdutl-commands.ts';

type Summary = OpenedSnapshot['summary'];
type Member = Summary['etcd']['members'][number];

const member = (name: string, more: Partial<Member> = {}): Member => ({
  id: name,
  name,
  learner: false,
  peerUrls: [`https://${name}:2380`],
  ...more,
});

function snapshot(members: Member[], more: Partial<Summary> = {}, version = '3.5.16') {
  const summary = sampleSummary(more);
  return { summary: { ...summary, etcd: { ...summary.etcd, version, members } } };
}

const options = { file: '/srv/snap shot.db', token: 'once' };
const common = "snapshot restore '/srv/snap shot.db' --data-dir=/var/lib/etcd-restored";

describe('the etcdutl command for a snapshot file', () => {
  it('is given for each voter, and differs only in the name and URLs', () => {
    const members = [member('b', { peerUrls: ['https://b1:2380', 'https://b2:2380'] }), member('a')];
    const learner = member('c', { learner: true });
    const cluster =
      '--initial-cluster=a=https://a:2380,b=https://b1:2380,b=https://b2:2380 --initial-cluster-token=once';
    const all = snapshot([...members, learner], { kubernetes: undefined });
    expect(buildEtcdutlCommands(all, options)).toEqual([
      {
        name: 'a',
        command: `etcdutl ${common} --name=a ${cluster} --initial-advertise-peer-urls=https://a:2380`,
      },
      {
        name: 'b',
        command: `etcdutl ${common} --name=b ${cluster} --initial-advertise-peer-urls=https://b1:2380,https://b2:2380`,
      },
    ]);
    expect(buildGenericEtcdutlCommand(all, options).command).toBe(
      `etcdutl ${common} --name=NAME ${cluster} --initial-advertise-peer-urls=https://HOST:2380`,
    );
  });

  it('has placeholders when a member is not fully known', () => {
    for (const members of [[], [member('a'), member('')], [member('a', { peerUrls: [] })]]) {
      expect(buildEtcdutlCommands(snapshot(members, { kubernetes: undefined }), options)).toEqual([
        {
          name: undefined,
          command:
            `etcdutl ${common} --name=NAME --initial-cluster=NAME=https://HOST:2380 --initial-cluster-token=once ` +
            '--initial-advertise-peer-urls=https://HOST:2380',
        },
      ]);
    }
  });

  it('bumps the revision for Kubernetes by default, and uses the tool of the snapshot’s release', () => {
    const kubernetes = { kubernetes: { keys: 5, encrypted: [] } };
    const of = (more: { bumpRevision?: number }) =>
      buildGenericEtcdutlCommand(snapshot([member('a')], kubernetes, '3.4.30'), { ...options, ...more })
        .command;
    expect(of({})).toMatch(/^etcdctl snapshot .* --bump-revision=1000000000 --mark-compacted$/);
    expect(of({ bumpRevision: 7 })).toMatch(/ --bump-revision=7 --mark-compacted$/);
    expect(of({ bumpRevision: 0 })).not.toContain('bump');
  });

  it('gets a unique token that contains the snapshot id', () => {
    const tokens = Array.from({ length: 20 }, () => newClusterToken('20261124t193145123z-9f86d081'));
    for (const token of tokens) expect(token).toMatch(/^20261124t193145123z-9f86d081-[0-9a-f]{8}$/);
    expect(new Set(tokens).size).toBe(20);
  });
});
