import { cpSync, globSync } from 'node:fs';
import path from 'node:path';
import { requireEtcd, run } from '@etcd-kloset/testing';
import { inRepository } from '../shipping/support/repository.ts';
import { Hosts } from './support/hosts.ts';
import { shareNode } from './support/share-node.ts';
import { installEtcd } from './support/systemd-etcd.ts';

describe('a host without libatomic', () => {
  let hosts: Hosts;

  beforeAll(async () => {
    hosts = await Hosts.create('3.5');
    const { share } = hosts;
    cpSync(path.dirname((await requireEtcd('3.5')).etcd), path.join(share, 'etcd'), { recursive: true });
    await shareNode(share);
    const cwd = inRepository();
    await run(process.execPath, ['apps/cli/bundle.ts', '--unpacked', '--output', share, process.arch], {
      cwd,
    });
    // The campaign has already built the files to pack.
    await run('npm', ['pack', '--ignore-scripts', '--pack-destination', share], { cwd });
    await run(
      'npm',
      ['install', '--global', '--prefix', 'npm', `./${globSync('*.tgz', { cwd: share })[0]!}`],
      {
        cwd: share,
      },
    );
    await hosts.desk.bootBlank();
  });
  afterAll(() => hosts.remove());

  it.each([
    { source: 'the release archive', name: 'cp1', program: '/share/etcd-kloset-*-linux-*/etcd-kloset' },
    {
      source: 'an installation with npm',
      name: 'cp2',
      program: '/share/bin/node /share/npm/bin/etcd-kloset',
    },
  ])('is recovered and set up from $source', async ({ name, program }) => {
    const { desk } = hosts;
    const host = hosts.host(name);
    await host.bootBlank();
    await host.sh('install /share/etcd/etcd{ctl,utl} /usr/local/bin/');
    await installEtcd(host, [host]);
    expect(await host.sh('find /usr /lib/ -name "libatomic*"')).toBe('');
    const owner = `--store /root/${name} --key-file ${name}.key --cluster prod`;
    await host.sh('etcdctl put key good');
    await desk.sh(`${program} init /root/${name} --generate-identity ${name}.key
      ${program} backup ${owner} --endpoints http://${host.address}:2379`);
    await host.sh('etcdctl put key bad');

    await desk.sh(`${program} recover latest --ssh ${name} ${owner} --yes`);
    expect(await host.sh('etcdctl get key --print-value-only')).toBe('good');

    await host.sh(`${program} setup --store /srv/backups --cluster prod --allow-delete --yes`);
    await host.sh('systemctl start etcd-backup.service; /opt/etcd-kloset/etcd-kloset --version');
  });
});
