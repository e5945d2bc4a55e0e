/* What a recovery and its rehearsal ask of containerd. */
import { mkdir, rmdir } from 'node:fs/promises';
import { setTimeout } from 'node:timers/promises';
import { RecoverError } from '../errors.ts';
import { type HostContext } from '../host-context.ts';
import { runOnHost, runsOnHostItself } from './run-on-host.ts';

const CTR = ['--namespace', 'k8s.io'] as const;
const CTR_IMAGES = [...CTR, 'images'] as const;

/** @returns undefined if containerd does not answer on this host */
export async function hasImage(image: string): Promise<boolean | undefined> {
  const { ok, stdout } = await runOnHost('ctr', [...CTR_IMAGES, 'list', '--quiet']);
  return ok ? stdout.split('\n').includes(image) : undefined;
}

/** Pulls an image unless containerd has it. @returns why that failed */
export async function pullImage({ report, signal }: HostContext, image: string): Promise<string | undefined> {
  if ((await hasImage(image)) === true) return undefined;
  report.note(`pulling ${image}`);
  // Only crictl uses the credentials in containerd's configuration. It may be set up for another runtime, though.
  if ((await runOnHost('crictl', ['pull', image], signal)).ok && (await hasImage(image)) === true)
    return undefined;
  const pull = [...CTR_IMAGES, 'pull', '--hosts-dir', '/etc/containerd/certs.d', '--', image];
  // The progress display of ctr would overflow the output buffer.
  const { ok, stderr } = await runOnHost('sh', ['-c', 'exec ctr "$@" >/dev/null', 'ctr', ...pull], signal);
  return ok ? undefined : stderr.split('\n').at(-1)!;
}

/** Makes sure that the kubelet finds an image, whichever runtime it uses. @returns why that failed */
export async function provideImage(context: HostContext, image: string): Promise<string | undefined> {
  if (!runsOnHostItself(context.hostFileSystem)) return undefined;
  const problem = await pullImage(context, image);
  if (problem === undefined) return undefined;
  return (await runOnHost('crictl', ['inspecti', image], context.signal)).ok ? undefined : problem;
}

/**
 * Mounts an image at a folder while `use` runs, and then removes the folder. Since containerd 2.2 the daemon makes the
 * mount, so this does not work in a private mount namespace.
 *
 * @throws RecoverError `recover.host-failed`
 */
export async function withMountedImage<Result>(
  image: string,
  folder: string,
  use: () => Promise<Result>,
): Promise<Result> {
  await mkdir(folder, { recursive: true });
  try {
    const { ok, stderr } = await runOnHost('ctr', [...CTR_IMAGES, 'mount', image, folder]);
    if (ok) return await use();
    throw new RecoverError('recover.host-failed', `containerd cannot mount ${image}: ${stderr}`, {
      advice: 'Check that containerd runs on this host, and that its disk has free space.',
    });
  } finally {
    await runOnHost('ctr', [...CTR_IMAGES, 'unmount', '--rm', folder]);
    await rmdir(folder).catch(() => undefined);
  }
}

/** How long a container gets to end before it is killed. keepalived needs it to release its address. */
const GRACE_MS = 5000;

/** Ends the containers of a pod. The kubelet must be stopped. @returns false if containerd does not answer */
export async function terminatePod(podName: string): Promise<boolean> {
  const filter = `labels."io.kubernetes.pod.name"==${JSON.stringify(podName)}`;
  const { ok, stdout } = await runOnHost('ctr', [...CTR, 'containers', 'list', '--quiet', filter]);
  const ids = stdout.match(/\S+/g) ?? [];
  // This fails for a container that has already ended.
  const signalAll = (signal: string): Promise<unknown> =>
    Promise.all(ids.map((id) => runOnHost('ctr', [...CTR, 'tasks', 'kill', '--signal', signal, id])));
  await signalAll('SIGTERM');
  if (ids.length > 0) await setTimeout(GRACE_MS);
  // The first process of a container ignores SIGTERM unless it has a handler.
  await signalAll('SIGKILL');
  return ok;
}
