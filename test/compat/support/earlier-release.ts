import { existsSync, globSync, mkdirSync, readdirSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { run } from '@etcd-kloset/testing';

const ROOT = path.resolve(import.meta.dirname, '../../..');

/** The commit of release 0.7.0, the only one that may run beside this version. */
export const PREVIOUS_RELEASE = 'e36405a6b';
export const RELEASE_0_6 = '7bd2d01ff';
export const RELEASE_0_5 = '3a99fa94f';
export const RELEASE_0_4 = 'b50e8edfe';

/** All these releases have pinned this version of Node, and they fail on Node 26. */
const NODE_PACKAGE = `node-linux-${process.arch}@24.21.0`;
/** The program that runs an earlier release, once {@link buildEarlierRelease} has returned. */
export const EARLIER_NODE = path.join(ROOT, '.cache/releases/node');

/**
 * Builds the services of an earlier commit with that commit's build scripts and the currently installed
 * packages.
 *
 * @returns the folder that contains `apps/<service>/dist/main.js`, or undefined if the clone lacks the commit
 */
export async function buildEarlierRelease(commit: string): Promise<string | undefined> {
  const folder = path.join(ROOT, '.cache/releases', commit);
  if (existsSync(folder)) return folder;
  const isKnown = await run('git', ['cat-file', '-e', `${commit}^{commit}`], { cwd: ROOT }).then(
    () => true,
    () => false,
  );
  if (!isKnown) return undefined;
  // Several test files may build the same release at the same time.
  const making = `${folder}.making-${process.pid}`;
  rmSync(making, { recursive: true, force: true });
  mkdirSync(making, { recursive: true });
  await run('/bin/sh', ['-c', `git archive ${commit} | tar -x -C "$0"`, making], { cwd: ROOT });
  linkPackages(making);
  if (!existsSync(EARLIER_NODE)) await downloadNode(making);
  await run(EARLIER_NODE, ['tools/build-services.ts'], { cwd: making });
  if (existsSync(folder)) rmSync(making, { recursive: true });
  else renameSync(making, folder);
  return folder;
}

async function downloadNode(cwd: string): Promise<void> {
  const tarball = (await run('npm', ['pack', '--silent', NODE_PACKAGE], { cwd })).stdout.trim();
  await run('tar', ['-xzf', tarball, '--strip-components=2', 'package/bin/node'], { cwd });
  renameSync(path.join(cwd, 'node'), EARLIER_NODE);
  rmSync(path.join(cwd, tarball));
}

/** Links third-party packages from the current installation, and workspace packages from the old release. */
function linkPackages(folder: string): void {
  const link = (from: string, to: string): void => {
    mkdirSync(to, { recursive: true });
    for (const name of readdirSync(from)) {
      if (name !== '@etcd-kloset') symlinkSync(path.join(from, name), path.join(to, name));
    }
  };
  link(path.join(ROOT, 'node_modules'), path.join(folder, 'node_modules'));
  const own = path.join(folder, 'node_modules/@etcd-kloset');
  mkdirSync(own);
  for (const manifest of globSync('{apps,libs,libs/*}/*/package.json', { cwd: folder })) {
    const project = path.dirname(manifest);
    const name = path.basename(project);
    symlinkSync(path.join('../..', project), path.join(own, name));
    const nested = path.join(ROOT, 'node_modules/@etcd-kloset', name, 'node_modules');
    if (existsSync(nested)) link(nested, path.join(folder, project, 'node_modules'));
  }
}
