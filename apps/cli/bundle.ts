/**
 * Builds a release archive and a Debian package for each architecture. Both include Node, so they need neither npm
 * nor a network. The output in `apps/cli/dist` is `etcd-kloset-<version>-linux-<architecture>.tar.gz` and
 * `etcd-kloset_<version>_<architecture>.deb`.
 *
 *   npx node apps/cli/bundle.ts [--output FOLDER] [--cache FOLDER] [--program FOLDER] [--unpacked] [x64] [arm64]
 */
import { spawnSync } from 'node:child_process';
import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import packageJson from './package.json' with { type: 'json' };
import { bundleProgram, LICENCES, NATIVE_PACKAGE } from './build.ts';
import { formatLicences, nodeLicence } from './licences.ts';
import { makeDeb } from './make-deb.ts';

/** Maps Node's architecture names to Debian's. */
const ARCHITECTURES = { x64: 'amd64', arm64: 'arm64' } as const;
type Architecture = keyof typeof ARCHITECTURES;

const here = import.meta.dirname;
const root = path.resolve(here, '../..');
const { values, positionals: wanted } = parseArgs({
  options: {
    output: { type: 'string', default: path.join(here, 'dist') },
    // Downloaded packages are kept here.
    cache: { type: 'string', default: path.join(root, '.cache/bundle') },
    // An existing output folder of build.ts. By default the program is built first.
    program: { type: 'string' },
    // Write the archive's content as a folder, and pack nothing.
    unpacked: { type: 'boolean', default: false },
  },
  allowPositionals: true,
});
const [output, cache] = [path.resolve(values.output), path.resolve(values.cache)];
const known = Object.keys(ARCHITECTURES) as Architecture[];
const unknown = wanted.find((each) => !known.includes(each as Architecture));
if (unknown !== undefined) throw new Error(`${unknown} is not one of ${known.join(', ')}`);

const staging = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-bundle-'));
try {
  const program = path.resolve(values.program ?? path.join(staging, 'program'));
  if (values.program === undefined) await bundleProgram(program);
  mkdirSync(output, { recursive: true });
  for (const architecture of known) {
    if (wanted.length > 0 && !wanted.includes(architecture)) continue;
    const archive = makeArchive(architecture, program);
    if (values.unpacked) continue;
    // Debian sorts a `~` suffix before the release, as semver does with `-`.
    const version = packageJson.version.replace('-', '~');
    const debian = ARCHITECTURES[architecture];
    const file = path.join(output, `etcd-kloset_${version}_${debian}.deb`);
    makeDeb({ archive, program, version, architecture: debian }, path.join(staging, debian), file);
    printCreated(file);
  }
} finally {
  rmSync(staging, { recursive: true, force: true });
}

/** @returns the folder with the archive's content */
function makeArchive(architecture: Architecture, program: string): string {
  const name = `etcd-kloset-${packageJson.version}-linux-${architecture}`;
  const folder = path.join(values.unpacked ? output : staging, name);
  const lib = path.join(folder, 'lib');
  cpSync(program, lib, { recursive: true, filter: (file) => !/\.(map|txt)$/.test(file) });
  writeFileSync(path.join(lib, 'package.json'), '{ "type": "module" }\n');

  const nodeVersion = process.versions.node;
  const node = fetchPackage(`node-linux-${architecture}`, nodeVersion);
  cpSync(path.join(node, 'bin/node'), path.join(lib, 'node'));
  chmodSync(path.join(lib, 'node'), 0o755);

  const native = path.join(root, 'node_modules', NATIVE_PACKAGE);
  const binary = fetchPackage(`${NATIVE_PACKAGE}-linux-${architecture}-gnu`, readPackageVersion(native));
  for (const [from, to] of [
    [native, NATIVE_PACKAGE],
    [binary, `${NATIVE_PACKAGE}-linux-${architecture}-gnu`],
  ] as const) {
    cpSync(from, path.join(lib, 'node_modules', to), { recursive: true, filter: isRuntimeFile });
  }

  for (const each of ['etcd-kloset', 'README.md', 'systemd'])
    cpSync(path.join(here, 'archive', each), path.join(folder, each), { recursive: true });
  writeFollowUnit(path.join(folder, 'systemd'));
  writeTemplateUnits(path.join(folder, 'systemd'));
  chmodSync(path.join(folder, 'etcd-kloset'), 0o755);
  cpSync(path.join(root, 'LICENSE'), path.join(folder, 'LICENSE'));
  writeFileSync(
    path.join(folder, LICENCES),
    [
      nodeLicence(node, nodeVersion),
      formatLicences([native]),
      readFileSync(path.join(program, LICENCES)),
    ].join('\n'),
  );

  if (values.unpacked) return folder;
  const archive = path.join(output, `${name}.tar.gz`);
  rmSync(archive, { force: true });
  runCommand('tar', [
    '-C',
    staging,
    '--owner=0',
    '--group=0',
    '--numeric-owner',
    '--sort=name',
    '-czf',
    archive,
    name,
  ]);
  printCreated(archive);
  return folder;
}

/** Derives `etcd-follow.service` from the backup unit, so that both read the same configuration. */
function writeFollowUnit(folder: string): void {
  const backup = readFileSync(path.join(folder, 'etcd-backup.service'), 'utf8');
  const unit = backup
    .replace(/^# Backs up etcd\./, '# Backs up etcd continuously.')
    .replace(/^Description=.*/m, 'Description=Back up etcd continuously')
    .replace(/^Type=oneshot$/m, 'Restart=always\nRestartSec=30')
    .replace(/ backup --require-proof$/m, ' follow');
  const file = path.join(folder, 'etcd-follow.service');
  writeFileSync(file, `${unit}\n[Install]\nWantedBy=multi-user.target\n`);
}

/**
 * Derives template units for a host with several clusters: `etcd-backup@prod.timer` reads
 * `/etc/etcd-kloset/prod`.
 */
function writeTemplateUnits(folder: string): void {
  for (const name of ['etcd-backup.service', 'etcd-backup.timer', 'etcd-follow.service']) {
    const unit = readFileSync(path.join(folder, name), 'utf8');
    const template = unit
      .replaceAll('/etc/etcd-kloset/', '/etc/etcd-kloset/%i/')
      .replace(/^Description=.*/m, '$& (%i)');
    writeFileSync(path.join(folder, name.replace('.', '@.')), template);
  }
}

function printCreated(file: string): void {
  process.stdout.write(
    `created ${path.relative(root, file)} (${(statSync(file).size / 1e6).toFixed(1)} MB)\n`,
  );
}

/** Downloads and unpacks an npm package, unless it is cached. Returns its folder. */
function fetchPackage(name: string, version: string): string {
  const folder = path.join(cache, `${name.replace('/', '-')}-${version}`);
  if (existsSync(folder)) return folder;
  mkdirSync(cache, { recursive: true });
  const fetching = mkdtempSync(path.join(cache, 'fetching-'));
  try {
    const file = runCommand('npm', [
      'pack',
      `${name}@${version}`,
      '--silent',
      '--pack-destination',
      fetching,
    ]).trim();
    runCommand('tar', ['-C', fetching, '-xzf', path.join(fetching, file)]);
    // The rename is atomic, so the cache never has a partial package.
    renameSync(path.join(fetching, 'package'), folder);
    return folder;
  } finally {
    rmSync(fetching, { recursive: true, force: true });
  }
}

function readPackageVersion(folder: string): string {
  return (JSON.parse(readFileSync(path.join(folder, 'package.json'), 'utf8')) as { version: string }).version;
}

/** Leaves out the type declarations, docs, source maps and WebAssembly fallback of a native package. */
function isRuntimeFile(file: string): boolean {
  return !/\.(d\.ts|md|wasm|map)$/.test(file) && !file.includes('wasm');
}

function runCommand(command: string, args: readonly string[]): string {
  const { status, stdout, stderr, error } = spawnSync(command, args, { encoding: 'utf8' });
  if (status === 0) return stdout;
  throw new Error(`${command} ${args.join(' ')} failed: ${error?.message ?? stderr}`);
}
