/* The folder of a rehearsal on the spare host, and the process that removes it however the rehearsal ends. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readdir } from 'node:fs/promises';
import path from 'node:path';
import { type Writable } from 'node:stream';
import { type HostFiles } from '@etcd-kloset/hosts';
import { removeTree } from '@etcd-kloset/restore';
import { RecoverError } from '../../errors.ts';
import { PROGRAM_FOLDERS } from '../../host-folders.ts';
import { makeToolFolder } from '../choose-tools.ts';

const PREFIX = 'rehearsal-';

/** The subfolder at which containerd mounts an image. It exists only while the image is copied. */
export const IMAGE_MOUNT = 'image';

/**
 * Waits until its input closes. Its arguments are the workspace, the id of the owning process, and the folders of copied
 * programs. Those programs stay if another process runs them, such as the agent of a second attempt.
 */
const CLEANUP_SCRIPT = `
trap '' HUP INT TERM
workspace=$1 owner=$2
shift 2
read -r line
[ -d "$workspace/${IMAGE_MOUNT}" ] && ctr --namespace k8s.io images unmount --rm "$workspace/${IMAGE_MOUNT}"
for folder; do
  ls -l /proc/[0-9]*/exe | grep -v "/proc/$owner/" | grep -qF "$folder/program/" && sleep 2 &&
    ls -l /proc/[0-9]*/exe | grep -v "/proc/$owner/" | grep -qF "$folder/program/" ||
    rm -rf -- "$folder/bin" "$folder/program"
done
rm -rf -- "$workspace" || { sleep 2; rm -rf -- "$workspace"; }
rmdir -- "$@"
[ ! -e "$workspace" ]
`;

export interface Workspace {
  readonly folder: string;
  /** The removal waits for every process that inherits this pipe, so that none can create files afterwards. */
  readonly inUsePipe: Writable;
  /** @throws RecoverError `recover.host-failed` */
  remove(): Promise<void>;
}

/** The caller must hold the host's lock, because the folders of earlier rehearsals, which a power cut can leave, are removed. */
export async function createWorkspace(files: HostFiles): Promise<Workspace> {
  const parents = PROGRAM_FOLDERS.map((folder) => path.join(files.root, folder));
  for (const parent of parents) {
    for (const name of await readdir(parent).catch(() => []))
      if (name.startsWith(PREFIX)) await removeTree(path.join(parent, name));
  }
  const folder = await mkdtemp(path.join(path.dirname(await makeToolFolder(files)), PREFIX));
  const cleanup = spawn(
    '/bin/sh',
    ['-c', CLEANUP_SCRIPT, 'etcd-kloset-cleanup', folder, String(process.pid), ...parents],
    {
      stdio: ['pipe', 'ignore', 'ignore'],
      detached: true,
    },
  );
  const exitCode = new Promise<number | null>((resolve) => cleanup.once('exit', resolve));
  await once(cleanup, 'spawn');
  return {
    folder,
    inUsePipe: cleanup.stdin,
    async remove() {
      cleanup.stdin.destroy();
      if ((await exitCode) === 0) return;
      throw new RecoverError('recover.host-failed', `${folder} could not be removed`, {
        advice: "Delete it, because it contains the cluster's data and keys.",
      });
    },
  };
}
