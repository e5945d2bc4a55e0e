import { chmodSync, copyFileSync, mkdirSync } from 'node:fs';
import path from 'node:path';
import { describeWith, needs, requireEtcd } from '@etcd-kloset/testing';
import { findTools } from './etcd-tools.ts';
import { createTestHost } from './spec-support/test-host.ts';

const OVERLAYFS = 'io.containerd.snapshotter.v1.overlayfs/snapshots';

await describeWith(requireEtcd(), 'the etcd programs on a host', (etcd) => {
  function put(root: string, program: string, file: string, mode = 0o755): string {
    const to = path.join(root, file);
    mkdirSync(path.dirname(to), { recursive: true });
    copyFileSync(program, to);
    chmodSync(to, mode);
    return to;
  }

  const DATABASE = '/var/lib/etcd/member/snap/db';

  it("are found in the member's container and in the images of every container engine, with their versions", async () => {
    using host = createTestHost({
      [DATABASE]: 'data',
      '/proc/77/comm': 'etcd\n',
      '/proc/77/fd/9': { link: `../../..${DATABASE}` },
      // Process 78 is a backup job that has the database open, and 79 is a member outside a container.
      '/proc/78/comm': 'etcdctl\n',
      '/proc/78/fd/3': { link: `../../..${DATABASE}` },
      '/proc/79/comm': 'etcd\n',
      '/proc/79/fd/9': { link: `../../..${DATABASE}` },
      '/proc/79/root': { link: '../..' },
    });
    const places = {
      [`/var/lib/containerd/${OVERLAYFS}/41/fs/usr/local/bin/etcdutl`]: etcd.etcdutl!,
      '/var/lib/containers/storage/overlay/3f2a/diff/usr/bin/etcdctl': etcd.etcdctl,
      '/proc/77/root/usr/local/bin/etcdctl': etcd.etcdctl,
      '/var/lib/docker/overlay2/9c1b/diff/usr/local/bin/etcd': etcd.etcd,
    };
    put(host.root, etcd.etcdctl, '/proc/78/root/usr/local/bin/etcdctl');
    const expected = Object.entries(places).map(([file, program]) => ({
      path: put(host.root, program, file),
      program: path.basename(file),
      version: expect.stringMatching(/^3\.\d+\.\d+/) as string,
      from: file.startsWith('/proc') ? 'container' : 'image',
    }));
    const found = await findTools(host, '/var/lib/etcd');
    expect(found).toHaveLength(4);
    expect(found).toEqual(expect.arrayContaining(expected));
  });

  it("are never taken from a container whose process only has etcd's name and arguments", async () => {
    using host = createTestHost({
      [DATABASE]: 'data',
      '/tenant/db': 'data',
      '/proc/80/comm': 'etcd\n',
      '/proc/80/cmdline': 'etcd\0--data-dir=/var/lib/etcd\0',
      '/proc/80/fd/9': { link: '../../../tenant/db' },
    });
    put(host.root, etcd.etcdutl!, '/proc/80/root/usr/local/bin/etcdutl');
    expect(await findTools(host, '/var/lib/etcd')).toEqual([]);
  });

  it('are found through symbolic links, and listed only once', async () => {
    using host = createTestHost({
      '/usr/local/bin/etcdutl': { link: '/opt/etcd/etcdutl' },
      '/bin': { link: 'usr/bin' },
    });
    const installed = put(host.root, etcd.etcdutl!, '/opt/etcd/etcdutl');
    const other = put(host.root, etcd.etcdutl!, '/usr/bin/etcdutl');
    const found = await findTools(host, undefined);
    expect(found.map((tool) => [tool.path, tool.from])).toEqual([
      [installed, 'host'],
      [other, 'host'],
    ]);
  });

  it('must be executable binaries', async () => {
    using host = createTestHost({ '/usr/bin/etcdctl': '#!/bin/sh\ntouch /tmp/was-run\n' });
    chmodSync(path.join(host.root, '/usr/bin/etcdctl'), 0o755);
    put(host.root, etcd.etcdutl!, '/usr/bin/etcdutl', 0o644);
    expect(await findTools(host, undefined)).toEqual([]);
  });

  needs('root').it('must not be writable by other users when root runs them', async () => {
    using host = createTestHost({});
    put(host.root, etcd.etcd, '/usr/bin/etcd', 0o757);
    expect(await findTools(host, undefined)).toEqual([]);
  });
});
