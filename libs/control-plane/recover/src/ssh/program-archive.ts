import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, readFile, stat, symlink, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import { removeTree } from '@etcd-kloset/restore';
import { RecoverError } from '../errors.ts';

/** A copy of this program for a host, laid out like the release archive: `NAME/lib` has Node, libatomic and `etcd-kloset.js`. */
export interface ProgramArchive {
  /** Identifies the content, so that a host gets each build only once. */
  readonly digest: string;
  /** Identifies the scripts of the running program, which are the same on every platform. A host that has them needs no copy. */
  readonly scriptDigest: string;
  /** The gzipped tar file. It is made when the first host needs it. */
  readonly read: () => Promise<Buffer>;
}

/** Returns the archive for a host, whose platform is the output of `uname -sm`. */
export type FindProgram = (platform: string) => Promise<ProgramArchive>;

const PLATFORMS: Readonly<Record<string, string>> = {
  'Linux x86_64': 'linux-x64',
  'Linux aarch64': 'linux-arm64',
};
const MAX_ARCHIVE_BYTES = 512 * 1024 * 1024;
/** Node loads this library, which minimal hosts lack. */
const LIBATOMIC = 'libatomic.so.1';

export const USE_RELEASE_ARCHIVE =
  "Give the release archive for the hosts' platform with --ssh-program FILE (`npm run bundle` makes it).";

/** @param givenPath the value of `--ssh-program` */
export function createProgramArchiveProvider(givenPath: string | undefined): FindProgram {
  let cachedArchivePromise: Promise<ProgramArchive> | undefined;
  return (platform) => {
    if (givenPath !== undefined) return (cachedArchivePromise ??= readArchive(givenPath));
    const ownPlatform = `${process.platform}-${process.arch}`;
    if (PLATFORMS[platform] === ownPlatform) return (cachedArchivePromise ??= prepareRunningProgramArchive());
    const message = `this program is built for ${ownPlatform}, but the host is ${platform}`;
    return Promise.reject(new RecoverError('recover.no-tool', message, { advice: USE_RELEASE_ARCHIVE }));
  };
}

async function readArchive(file: string): Promise<ProgramArchive> {
  const bytes = await readFile(file);
  if (bytes[0] !== 0x1f || bytes[1] !== 0x8b) {
    throw new RecoverError('recover.no-tool', `${file} is not a .tar.gz file`, {
      advice: USE_RELEASE_ARCHIVE,
    });
  }
  return {
    digest: computeDigest([bytes]),
    scriptDigest: await digestOwnScripts(),
    read: () => Promise.resolve(bytes),
  };
}

/**
 * Lists what the `lib` folder of a copy of the running program needs, except package.json.
 *
 * @returns the path of each file or folder on this machine, by its name in `lib`
 * @throws RecoverError `recover.no-tool`
 */
export async function listOwnProgramFiles(): Promise<Map<string, string>> {
  // The build puts all scripts into one folder, so this module's folder is the program's folder.
  const folder = import.meta.dirname;
  if (!existsSync(path.join(folder, 'etcd-kloset.js'))) {
    throw new RecoverError(
      'recover.no-tool',
      'a program that runs from its sources cannot be copied to a host',
      {
        advice: 'Run `npm run build` and use apps/cli/bin/etcd-kloset.js.',
      },
    );
  }
  const scripts = await listOwnScripts();
  const localPathByLibName = new Map(scripts.map((name) => [name, path.join(folder, name)]))
    .set('node', findPortableNode(folder))
    .set(LIBATOMIC, findLibatomic(folder));
  let modulePath = import.meta.filename;
  for (const name of ['@node-rs/crc32', `@node-rs/crc32-linux-${process.arch}-gnu`]) {
    modulePath = createRequire(modulePath).resolve(`${name}/package.json`);
    localPathByLibName.set(`node_modules/${name}`, path.dirname(modulePath));
  }
  return localPathByLibName;
}

/**
 * Prefers the Node of the release archive, or the pinned one that npm has installed. The running Node may be a
 * distribution's build, which needs libraries that the hosts lack.
 */
function findPortableNode(programFolder: string): string {
  const packageName = `node-${process.platform}-${process.arch}`;
  const packageFolders = createRequire(import.meta.filename).resolve.paths(packageName) ?? [];
  const candidates = [
    path.join(programFolder, 'node'),
    ...packageFolders.map((folder) => path.join(folder, packageName, 'bin/node')),
  ];
  return candidates.find((file) => existsSync(file)) ?? process.execPath;
}

/** A release archive has the library beside Node, and the npm package has one for each architecture. */
function findLibatomic(programFolder: string): string {
  const inArchive = path.join(programFolder, LIBATOMIC);
  return existsSync(inArchive) ? inArchive : path.join(programFolder, 'libatomic', process.arch, LIBATOMIC);
}

async function listOwnScripts(): Promise<string[]> {
  return (await readdir(import.meta.dirname)).filter((name) => name.endsWith('.js')).sort();
}

async function digestOwnScripts(): Promise<string> {
  const names = await listOwnScripts();
  return computeDigest(
    await Promise.all(names.map((name) => readFile(path.join(import.meta.dirname, name)))),
  );
}

async function prepareRunningProgramArchive(): Promise<ProgramArchive> {
  const localPathByLibName = await listOwnProgramFiles();
  const scriptDigest = await digestOwnScripts();
  const { size: nodeBytes } = await stat(localPathByLibName.get('node')!);
  let archivePromise: Promise<Buffer> | undefined;
  return {
    digest: computeDigest([String(nodeBytes), scriptDigest]),
    scriptDigest,
    read: () => (archivePromise ??= packProgramArchive(localPathByLibName)),
  };
}

async function packProgramArchive(localPathByLibName: ReadonlyMap<string, string>): Promise<Buffer> {
  const stagingFolder = await mkdtemp(path.join(tmpdir(), 'etcd-kloset-program-'));
  try {
    const libFolder = path.join(stagingFolder, 'program', 'lib');
    await mkdir(path.join(libFolder, 'node_modules', '@node-rs'), { recursive: true });
    await writeFile(path.join(libFolder, 'package.json'), '{ "type": "module" }\n');
    for (const [name, file] of localPathByLibName) await symlink(file, path.join(libFolder, name));
    const options = { encoding: 'buffer', maxBuffer: MAX_ARCHIVE_BYTES } as const;
    const { stdout } = await promisify(execFile)(
      'tar',
      ['-C', stagingFolder, '-chf', '-', 'program'],
      options,
    );
    return await promisify(gzip)(stdout, { level: 1 });
  } finally {
    await removeTree(stagingFolder);
  }
}

function computeDigest(parts: readonly (string | Buffer)[]): string {
  return parts
    .reduce((hash, part) => hash.update(part), createHash('sha256'))
    .digest('hex')
    .slice(0, 16);
}
