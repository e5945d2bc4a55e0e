/**
 * Builds the CLI when npm packs this repository, either for `npm pack` or to install it from a Git URL. npm
 * also runs this script after every `npm install` in the repository, and then it does nothing.
 */
import { spawnSync } from 'node:child_process';
import { lstatSync, mkdirSync, realpathSync, unlinkSync } from 'node:fs';
import path from 'node:path';

const { npm_package_resolved: packed, npm_config_global: isGlobal, ...environment } = process.env;

// npm sets `npm_package_resolved` to a real location only while it packs.
if (packed !== undefined && packed !== 'null') {
  if (isGlobal === 'true') removeSelfLink();
  const { status } = spawnSync(process.execPath, ['tools/bootstrap.mjs', 'apps/cli/build.ts'], {
    env: { ...environment, npm_config_include: 'dev' },
    // npm prints the tarball's name on standard output, so the build writes to standard error.
    stdio: ['inherit', 2, 2],
  });
  process.exitCode = status ?? 1;
}

/**
 * Works around a bug in npm 11 and earlier. During `npm install --global` from Git, npm links its temporary
 * clone into the global folder instead of installing the clone's dependencies. It would then unpack the
 * package into the clone, and delete both.
 */
function removeSelfLink() {
  const { npm_config_global_prefix: prefix = '' } = environment;
  const modules = process.platform === 'win32' ? 'node_modules' : 'lib/node_modules';
  const link = path.join(prefix, modules, 'etcd-kloset');
  if (lstatSync(link, { throwIfNoEntry: false })?.isSymbolicLink() && realpathSync(link) === process.cwd()) {
    unlinkSync(link);
    mkdirSync(link);
  }
}
