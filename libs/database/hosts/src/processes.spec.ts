import { mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describeProcessesStartedFrom, describeProcessesWithFilesOpen } from './processes.ts';

let root: string;
beforeEach(async () => {
  root = await mkdtemp(path.join(tmpdir(), 'kloset-running-'));
});
afterEach(() => rm(root, { recursive: true, force: true }));

async function play(pid: number, words: readonly string[], open: readonly string[] = []): Promise<void> {
  const folder = path.join(root, 'proc', String(pid));
  await mkdir(path.join(folder, 'fd'), { recursive: true });
  await writeFile(path.join(folder, 'comm'), `${path.basename(words[0]!).slice(0, 15)}\n`);
  await writeFile(path.join(folder, 'cmdline'), words.map((word) => `${word}\0`).join(''));
  for (const [at, file] of open.entries()) await symlink(file, path.join(folder, 'fd', String(at)));
}

it('the process scan finds the host processes that have a file open, under any path', async () => {
  const database = path.join(root, 'db');
  await writeFile(database, 'x');
  await symlink(database, path.join(root, 'in-a-container'));
  await play(7, ['etcd', '--name=a'], ['/dev/null', path.join(root, 'in-a-container')]);
  await play(8, ['sh']);
  const other = path.join(root, 'other');
  await writeFile(other, 'x');
  await play(9, ['etcd', '--name=b'], [other, path.join(root, 'gone')]);
  const missing = path.join(root, 'missing');
  expect(await describeProcessesWithFilesOpen({ root }, [missing, database])).toEqual(['etcd (process 7)']);
  expect((await describeProcessesWithFilesOpen({ root }, [database, other])).sort()).toEqual([
    'etcd (process 7)',
    'etcd (process 9)',
  ]);
  expect(await describeProcessesWithFilesOpen({ root }, [missing])).toEqual([]);
});

it("the process scan distinguishes a manifest's API server from that of another cluster on the same host", async () => {
  const manifest = path.join(root, 'kube-apiserver.yaml');
  await writeFile(manifest, 'command:\n- kube-apiserver\n- --etcd-servers=https://127.0.0.1:2379\n');
  await play(7, ['kube-apiserver', '--etcd-servers=https://127.0.0.1:2379']);
  await play(8, ['kube-apiserver', '--etcd-servers=https://tenant:2379']);
  await play(9, ['kube-apiserver']);
  expect(await describeProcessesStartedFrom({ root }, [manifest, path.join(root, 'missing.yaml')])).toEqual([
    'kube-apiserver (process 7)',
  ]);
});
