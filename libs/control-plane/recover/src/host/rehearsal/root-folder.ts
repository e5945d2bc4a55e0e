/* The file system of a rehearsal's API server. It is prepared outside the sandbox, which cannot see containerd's mounts. */
import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { resolveHostPath } from '@etcd-kloset/hosts';
import { withMountedImage } from '../containerd.ts';
import { type ApiServerPlan } from './job.ts';
import { runOrThrow } from './programs.ts';
import { IMAGE_MOUNT } from './workspace.ts';

/** The API server runs as `nobody`, so that it can leave neither its root folder nor its namespaces. */
export const USER_AND_GROUP = '65534:65534';

export function getRootFolder(workspaceFolder: string): string {
  return path.join(workspaceFolder, 'kube-apiserver');
}

/** Builds the file system that the pod would have: a copy of its image, with the attached files where its volumes would be. */
export async function createRootFolder(
  workspaceFolder: string,
  { image, files }: ApiServerPlan,
  signal: AbortSignal,
): Promise<void> {
  const root = getRootFolder(workspaceFolder);
  const mountPoint = path.join(workspaceFolder, IMAGE_MOUNT);
  await withMountedImage(image, mountPoint, () =>
    runOrThrow('cp', ['-R', '-P', '--preserve=mode', mountPoint, root], signal),
  );
  const resolve = (name: string): string => resolveHostPath({ root }, name).here;
  for (const { name, bytes } of files) {
    await mkdir(path.dirname(resolve(name)), { recursive: true });
    await writeFile(resolve(name), bytes, { mode: 0o600 });
  }
  await mkdir(resolve('/proc'), { recursive: true });
  await runOrThrow('chown', ['-R', '-h', USER_AND_GROUP, root], signal);
}
