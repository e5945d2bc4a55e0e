import { mkdir, mkdtemp, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { startEtcd, stopEtcdAndControlPlane, startControlPlanePods } from './host-control.ts';
import { type RecoverableMember } from './member-folders.ts';

const MANIFESTS = '/etc/kubernetes/manifests';
const member = {
  name: 'a',
  dataDir: '/var/lib/etcd',
  manifests: [`${MANIFESTS}/10-store.yaml`],
  manifestFolder: MANIFESTS,
} as unknown as RecoverableMember;
const { signal } = new AbortController();

let root: string;
beforeEach(async () => {
  root = await mkdtemp(path.join(tmpdir(), 'kloset-host-'));
  await mkdir(path.join(root, MANIFESTS), { recursive: true });
  await writeFile(path.join(root, MANIFESTS, '10-store.yaml'), 'kind: Pod\n');
});
afterEach(() => rm(root, { recursive: true, force: true }));

it('a recovery waits for an etcd that still has its database open after the data was moved aside', async () => {
  const snap = path.join(root, 'var/lib/etcd/etcd-kloset-before-1/member/snap');
  await mkdir(snap, { recursive: true });
  await writeFile(path.join(snap, 'db'), 'x');
  const etcd = path.join(root, 'proc/7');
  await mkdir(path.join(etcd, 'fd'), { recursive: true });
  await mkdir(path.join(root, 'proc/1'));
  await symlink(path.join(snap, 'db'), path.join(etcd, 'fd/9'));
  let hasStopped = false;
  const stopping = stopEtcdAndControlPlane({ hostFileSystem: { root }, member, signal }).then(
    () => (hasStopped = true),
  );
  await sleep(300);
  expect(hasStopped).toBe(false);
  expect(await readdir(path.join(root, MANIFESTS))).toEqual([]);
  await rm(etcd, { recursive: true });
  expect(await stopping).toBe(true);
});

it('a recovery starts etcd from a manifest with any name, but never without data', async () => {
  await stopEtcdAndControlPlane({ hostFileSystem: { root }, member, signal });
  const starting = startEtcd({ hostFileSystem: { root }, member, signal });
  await expect(starting).rejects.toThrow('there is no etcd data in /var/lib/etcd');
  expect(await readdir(path.join(root, MANIFESTS))).toEqual([]);
  await mkdir(path.join(root, 'var/lib/etcd/member'), { recursive: true });
  await startEtcd({ hostFileSystem: { root }, member, signal });
  expect(await readdir(path.join(root, MANIFESTS))).toEqual(['10-store.yaml']);
});

it("a recovery restarts the kubelet before it returns etcd's manifest", async () => {
  await stopEtcdAndControlPlane({ hostFileSystem: { root }, member, signal });
  const manifestFolder = path.join(root, MANIFESTS);
  const manifests = [path.join(manifestFolder, '10-store.yaml')];
  const systemctl = `#!/bin/sh\necho "$*:" $(/bin/ls ${manifestFolder}) >>${root}/calls\n`;
  await writeFile(path.join(root, 'systemctl'), systemctl, { mode: 0o755 });
  await mkdir(path.join(root, 'member'));
  const { PATH } = process.env;
  process.env['PATH'] = root;
  await startEtcd({
    hostFileSystem: { root: '/' },
    member: { ...member, dataDir: root, manifestFolder, manifests },
    signal,
  }).finally(() => (process.env['PATH'] = PATH));
  expect(await readFile(path.join(root, 'calls'), 'utf8')).toBe('daemon-reload:\nrestart kubelet:\n');
  expect(await readdir(manifestFolder)).toEqual(['10-store.yaml']);
});

it('a recovery starts the controller manager only after the wait for the API server', async () => {
  const names = ['kube-apiserver.yaml', 'kube-controller-manager.yaml', 'kube-scheduler.yaml'];
  for (const name of names) await writeFile(path.join(root, MANIFESTS, name), 'kind: Pod\n');
  const manifests = [...names.map((name) => `${MANIFESTS}/${name}`), ...member.manifests];
  const control = { hostFileSystem: { root }, member: { ...member, manifests }, signal };
  await stopEtcdAndControlPlane(control);
  let duringWait: string[] = [];
  await startControlPlanePods(control, async () => {
    duringWait = await readdir(path.join(root, MANIFESTS));
  });
  expect(duringWait).toEqual(['10-store.yaml', 'kube-apiserver.yaml', 'kube-scheduler.yaml']);
  expect(await readdir(path.join(root, MANIFESTS))).toEqual(['10-store.yaml', ...names]);
});
