import path from 'node:path';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { type DataDirPlan } from '@etcd-kloset/restore';
import {
  buildContainerRestoreCommands,
  listNextStepsForDataDir,
  buildOtherMemberCommands,
} from './restore-advice.ts';

type Options = Parameters<typeof buildContainerRestoreCommands>[1];

const STORE_ID = '0123456789abcdef'.repeat(2);

const snapshot = (kubernetesKeys: number) =>
  ({
    cluster: { store: { id: STORE_ID } },
    summary: {
      id: '20261124t203716661z-e0c66143',
      cluster: 'it’s prod',
      revision: 617,
      etcd: { version: '3.5.16', members: [{ id: 'a', name: 'm1', peerUrls: ['https://10.0.0.1:2380'] }] },
      kubernetes: kubernetesKeys === 0 ? undefined : { keys: kubernetesKeys, encrypted: [] },
    },
  }) as unknown as OpenedSnapshot;

const options = {
  store: '/srv/backups',
  identityFile: ['/keys/me.key'],
  passphraseFile: [],
  dataDir: '/var/lib/etcd',
} as unknown as Options;

const plan = {
  name: 'm1',
  initialCluster: new Map([
    ['m1', ['http://10.0.0.1:2380']],
    ['m2', ['http://10.0.0.2:2380']],
    ['m3', ['http://10.0.0.3:2380']],
  ]),
  peerUrls: ['http://10.0.0.1:2380'],
  initialClusterToken: 'new',
  bumpRevision: 1_000_000_000,
  dataDir: { path: '/var/lib/etcd', exists: false, owner: undefined },
} as unknown as DataDirPlan;

describe('buildOtherMemberCommands', () => {
  it('returns a command for each other member, with the same snapshot and revision bump', () => {
    const others = buildOtherMemberCommands(snapshot(5), plan, options);
    expect(others.map(({ name }) => name)).toEqual(['m2', 'm3']);
    expect(others[0]!.command).toBe(
      'etcd-kloset restore 20261124t203716661z-e0c66143 --key-file /keys/me.key --store /srv/backups ' +
        `--store-id ${STORE_ID} --cluster 'it’s prod' ` +
        '--data-dir /var/lib/etcd --name m2 ' +
        '--initial-cluster m1=http://10.0.0.1:2380,m2=http://10.0.0.2:2380,m3=http://10.0.0.3:2380 ' +
        '--initial-cluster-token new --bump-revision 1000000000',
    );
  });

  it('passes on the revision that this member was restored to', () => {
    const whole = snapshot(5);
    const restorePoint = { ...whole, summary: { ...whole.summary, revision: 42 }, baseSnapshot: whole };
    expect(buildOtherMemberCommands(restorePoint, plan, options)[0]!.command).toContain(
      ' --revision 42 --data-dir ',
    );
    expect(buildContainerRestoreCommands(restorePoint, options).join('\n')).toContain(
      ' --revision 42 --key-file ',
    );
  });

  it('uses absolute paths for the store and the key, because the command runs on another host', () => {
    const here = { ...options, store: 'backups', identityFile: ['me.key'] };
    const [other] = buildOtherMemberCommands(snapshot(5), plan, here);
    expect(other!.command).toContain(` --key-file ${path.resolve('me.key')} `);
    expect(other!.command).toContain(` --store ${path.resolve('backups')} `);
    const far = { ...here, store: 's3://backups/etcd' };
    expect(buildOtherMemberCommands(snapshot(5), plan, far)[0]!.command).toContain(
      ' --store s3://backups/etcd ',
    );
  });

  it('passes on the WAL directory', () => {
    const walDir = { path: '/wal', exists: true, owner: undefined };
    expect(buildOtherMemberCommands(snapshot(0), { ...plan, walDir }, options)[0]!.command).toContain(
      '--wal-dir /wal',
    );
  });

  it('returns no commands for a single-member cluster', () => {
    expect(
      buildOtherMemberCommands(
        snapshot(0),
        { ...plan, initialCluster: new Map([['m1', ['http://a:1']]]) },
        options,
      ),
    ).toEqual([]);
  });
});

describe('listNextStepsForDataDir', () => {
  it('mentions the other members, alarms and the Kubernetes API servers where they apply', () => {
    const steps = listNextStepsForDataDir(snapshot(5), plan, [{ memberId: 'a', alarm: 'NOSPACE' }]).join(
      '\n',
    );
    expect(steps).toMatch(/other members[\s\S]*Start etcd[\s\S]*alarm disarm[\s\S]*API servers/);
    expect(listNextStepsForDataDir(snapshot(0), plan, []).join('\n')).not.toMatch(/API server|alarm/);
  });
});

describe('buildContainerRestoreCommands', () => {
  it('restores a file first, then runs etcdctl from the Kubernetes etcd image', () => {
    const commands = buildContainerRestoreCommands(snapshot(5), { ...options, name: 'm1' }).join('\n');
    expect(commands).toContain(`--store /srv/backups --store-id ${STORE_ID}`);
    expect(commands).toContain('--output /var/lib/20261124t203716661z-e0c66143.db');
    expect(commands).toMatch(
      /ctr .* run .*src=\/var\/lib,dst=\/restore.* etcdctl snapshot restore \/restore\/2026/,
    );
    expect(commands).toMatch(
      /--data-dir=\/restore\/etcd --name=m1 --initial-cluster=m1=https:\/\/10.0.0.1:2380 --initial-cluster-token=2026\S+ --initial-advertise-peer-urls=https:\/\/10.0.0.1:2380 --bump-revision=1000000000 --mark-compacted/,
    );
    expect(commands).toContain('crictl images');
  });

  it('mounts the WAL directory into the container', () => {
    const commands = buildContainerRestoreCommands(snapshot(0), { ...options, walDir: '/fast/wal' }).join(
      '\n',
    );
    expect(commands).toMatch(/--mount type=bind,src=\/fast,dst=\/log,\S+ "\$IMAGE".* --wal-dir=\/log\/wal/);
  });

  it("passes the member's peer URLs to the tool", () => {
    const initialCluster = 'm1=https://10.0.0.1:2380,m2=https://10.0.0.2:2380';
    const commands = buildContainerRestoreCommands(snapshot(0), { ...options, name: 'm2', initialCluster });
    expect(commands.join('\n')).toContain(
      `--name=m2 --initial-cluster=${initialCluster} --initial-cluster-token=`,
    );
    expect(commands.join('\n')).toContain('--initial-advertise-peer-urls=https://10.0.0.2:2380');
  });

  it('bumps the revision only for Kubernetes, and uses etcdutl from etcd 3.6 on', () => {
    const newer = snapshot(0);
    const { summary } = newer;
    const commands = buildContainerRestoreCommands(
      { ...newer, summary: { ...summary, etcd: { ...summary.etcd, version: '3.6.5' } } },
      options,
    ).join('\n');
    expect(commands).not.toContain('bump');
    expect(commands).toContain('"$IMAGE" restore etcdutl snapshot restore');
  });
});
