/**
 * Runs a script of this repository with the Node that the repository pins, on a machine that may have no
 * installed packages yet:
 *
 *   node tools/bootstrap.mjs [script.ts [arguments]]
 *
 * Without a script, it only installs the packages. This is plain JavaScript, so that an older Node can print its error.
 */
import { spawn, spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { missingPackages } from './missing-packages.mjs';

const root = path.resolve(path.dirname(fileURLToPath(import.meta.url)), '..');
const bin = path.join(root, 'node_modules', '.bin');
const pinnedNode = path.join(bin, 'node');

if (Number.parseInt(process.versions.node) < 26) {
  console.error(`bootstrap: this is Node ${process.versions.node}. Install Node 26 or later.`);
  process.exit(1);
}
installWhenNeeded();
const [script, ...args] = process.argv.slice(2);
if (script !== undefined) runWithPinnedNode(script, args);

function installWhenNeeded() {
  const installed = readJson(path.join(root, 'node_modules', '.package-lock.json'));
  if (installed === undefined) {
    runNpm('ci', 'none are installed yet');
    return;
  }
  const missing = missingPackages(readJson(path.join(root, 'package-lock.json')), installed);
  if (missing.length === 0) return;
  const some = missing.slice(0, 3).join(', ') + (missing.length > 3 ? ', …' : '');
  runNpm(
    process.env.CI === 'true' ? 'ci' : 'install',
    `${missing.length} packages differ from package-lock.json: ${some}`,
  );
}

function runNpm(command, reason) {
  console.log(`Installing packages with \`npm ${command}\`, because ${reason}. This can take a few minutes.`);
  const { status, error } = spawnSync('npm', [command, '--no-audit', '--no-fund', '--loglevel=error'], {
    cwd: root,
    stdio: 'inherit',
  });
  if (status === 0) return;
  console.error(`bootstrap: npm ${command} failed${error === undefined ? '' : `: ${error.message}`}`);
  process.exit(1);
}

function runWithPinnedNode(script, args) {
  const node = existsSync(pinnedNode) ? pinnedNode : process.execPath;
  const child = spawn(node, [script, ...args], {
    cwd: root,
    stdio: 'inherit',
    env: { ...process.env, PATH: `${bin}${path.delimiter}${process.env.PATH ?? ''}` },
  });
  // The terminal also sends ^C to the child, so this process only waits for the child to exit.
  process.on('SIGINT', () => undefined);
  process.on('SIGTERM', () => child.kill('SIGTERM'));
  child.on('error', (error) => {
    console.error(`bootstrap: ${error.message}`);
    process.exit(1);
  });
  child.on('exit', (code, signal) => process.exit(code ?? (signal === 'SIGINT' ? 130 : 1)));
}

function readJson(file) {
  return existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : undefined;
}
