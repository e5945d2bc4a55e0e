import { createHash } from 'node:crypto';
import { copyFile, mkdir, readFile, writeFile, rm } from 'node:fs/promises';
import path from 'node:path';
import { run } from '../run.ts';
import { unpackDebianPackages } from './debian-packages.ts';
import { downloadAndUnpack } from './download-file.ts';
import { type ToolRow, type ToolSource } from './tool-table.ts';
import { ToolUnavailableError } from './tool-unavailable.ts';

/** How to fetch or build a tool that is not installed. */
export interface Recipe {
  /** The program without which `installInto` cannot work. */
  readonly needs: string;
  /** Part of the cache folder's name. It changes whenever the pinned version does. */
  readonly key: string;
  /** The progress message. */
  readonly progress: string;
  readonly origin: string;
  /** The subfolder that contains the programs. */
  readonly bin: string;
  readonly installInto: (folder: string) => Promise<void>;
}

type Source<Kind extends ToolSource['kind']> = ToolSource & { readonly kind: Kind };

export async function createRecipe(
  row: ToolRow,
  source: Exclude<ToolSource, { kind: 'path' }>,
): Promise<Recipe> {
  switch (source.kind) {
    case 'debian':
      return createDebianRecipe(row, source);
    case 'conda':
      return createCondaRecipe(row, source);
    case 'go':
      return createGoRecipe(source);
    case 'pip':
      return createPipRecipe(source);
    case 'maven':
      return createMavenRecipe(source);
    case 'npm':
      return createNpmRecipe(source);
    case 'download':
      return createDownloadRecipe(source);
  }
}

function createDownloadRecipe({ files: filesByPlatform, bin }: Source<'download'>): Recipe {
  const platform = `${process.platform}-${process.arch}`;
  const files = filesByPlatform[platform];
  if (files === undefined) throw new ToolUnavailableError(`no download is pinned for ${platform}`);
  const { url } = files[0]!;
  return {
    needs: 'tar',
    key: `download-${files.map(({ sha256 }) => sha256.slice(0, 12)).join('-')}`,
    progress: `downloading ${url}`,
    origin: 'a verified download',
    bin,
    async installInto(folder) {
      for (const file of files) await downloadAndUnpack(file, folder);
    },
  };
}

function createDebianRecipe(
  { programs }: ToolRow,
  { suite, packages, libraries: libraryPackages = [] }: Source<'debian'>,
): Recipe {
  return {
    needs: 'apt-get',
    key: `debian-${suite}-${process.arch}`,
    progress: `downloading ${packages.join(' and ')} of Debian ${suite}`,
    origin: `Debian ${suite}`,
    bin: libraryPackages.length === 0 ? 'usr/bin' : WRAPPERS,
    async installInto(folder) {
      await unpackDebianPackages(folder, suite, [...packages, ...libraryPackages]);
      if (libraryPackages.length === 0) return;
      await mkdir(path.join(folder, WRAPPERS));
      for (const program of programs)
        await writeFile(path.join(folder, WRAPPERS, program), WRAPPER, { mode: 0o755 });
    },
  };
}

/**
 * The subfolder for wrapper scripts, which start programs with the libraries that were unpacked with them.
 */
export const WRAPPERS = 'bin-with-libraries';

/**
 * The wrapper uses `exec`, so the program keeps its PID and receives signals. `$0` is absolute, because tools
 * are started by their full path.
 */
const WRAPPER = `#!/bin/sh
root=\${0%/*}/..
LD_LIBRARY_PATH=$(echo "$root"/usr/lib/*-linux-gnu* "$root"/usr/lib/*-linux-gnu*/ceph "$root"/lib/*-linux-gnu* | tr ' ' ':')
export LD_LIBRARY_PATH
for folder in bin sbin; do
  program=$root/usr/$folder/\${0##*/}
  if [ -x "$program" ]; then exec "$program" "$@"; fi
done
echo "$0: nothing of that name was unpacked" >&2
exit 127
`;

/**
 * Builds from a module that only pins the versions, because etcd's `replace` directives rule out `go install
 * package@version`.
 */
async function createGoRecipe({
  folder: goModuleFolder,
  packages: goPackageByProgram,
  linkerFlags = [],
}: Source<'go'>): Promise<Recipe> {
  return {
    needs: 'go',
    key: `go-${await hashFiles(goModuleFolder, 'go.mod', 'go.sum')}-${process.arch}`,
    progress: 'building with Go, which can take several minutes',
    origin: 'built with Go',
    bin: 'bin',
    async installInto(folder) {
      for (const [name, goPackage] of Object.entries(goPackageByProgram)) {
        const binaryPath = path.join(folder, 'bin', name);
        // Disabling inlining saves a quarter of the compile time, and tests do not need the speed.
        const flags = [
          '-trimpath',
          '-buildvcs=false',
          '-gcflags=all=-l',
          ['-ldflags=-s -w', ...linkerFlags].join(' '),
        ];
        await run('go', ['build', ...flags, '-o', binaryPath, goPackage], {
          cwd: goModuleFolder,
          env: { ...process.env, CGO_ENABLED: '0' },
        });
      }
    },
  };
}

/** The oldest Python that the pinned packages support. */
const MIN_PYTHON = { major: 3, minor: 15 };

/** Installs hash-pinned wheels into a private virtual environment. No package runs build code. */
async function createPipRecipe({
  requirements: requirementsPath,
  modules: pythonModuleByProgram,
}: Source<'pip'>): Promise<Recipe> {
  const { stdout } = await run('python3', ['--version']);
  const [, major, minor] = /^Python (\d+)\.(\d+)\./.exec(stdout) ?? [];
  if (Number(major) !== MIN_PYTHON.major || Number(minor) < MIN_PYTHON.minor)
    throw new ToolUnavailableError(`the installed Python is too old: ${stdout.trim()}`);
  return {
    needs: 'python3',
    key: `pip-${await hashFiles('', requirementsPath)}-python-${major}.${minor}-${process.arch}`,
    progress: 'installing Python packages',
    origin: 'installed with pip',
    bin: 'bin',
    async installInto(folder) {
      await run('python3', ['-m', 'venv', folder]);
      await run(path.join(folder, 'bin', 'python'), [
        ...['-m', 'pip', 'install', '--quiet', '--disable-pip-version-check', '--no-input'],
        ...['--only-binary', ':all:', '--require-hashes', '--requirement', requirementsPath],
      ]);
      for (const [name, module] of Object.entries(pythonModuleByProgram)) {
        // The scripts that pip generates refer to the temporary folder name, so they break after the rename.
        const launcherScriptText = `#!/bin/sh\nexec "\${0%/*}/python" -m ${module} "$@"\n`;
        await writeFile(path.join(folder, 'bin', name), launcherScriptText, { mode: 0o755 });
      }
    },
  };
}

/** Installs the hash-pinned packages of a lock file without running their scripts. */
async function createNpmRecipe({ folder: lockFileFolder }: Source<'npm'>): Promise<Recipe> {
  const manifestFileNames = ['package.json', 'package-lock.json'];
  return {
    needs: 'npm',
    key: `npm-${await hashFiles(lockFileFolder, ...manifestFileNames)}`,
    progress: 'installing npm packages',
    origin: 'installed with npm',
    bin: 'node_modules/.bin',
    async installInto(folder) {
      for (const file of manifestFileNames)
        await copyFile(path.join(lockFileFolder, file), path.join(folder, file));
      const npmFlags = ['--ignore-scripts', '--no-audit', '--no-fund', '--omit=dev'];
      await run('npm', ['ci', ...npmFlags], { cwd: folder });
    },
  };
}

function createMavenRecipe({ artifact: mavenCoordinates, sha256 }: Source<'maven'>): Recipe {
  const [, name, version] = mavenCoordinates.split(':');
  return {
    needs: 'mvn',
    key: `maven-${sha256.slice(0, 12)}`,
    progress: `downloading ${mavenCoordinates} from Maven Central`,
    origin: 'Maven Central',
    bin: 'bin',
    async installInto(folder) {
      const options = [`-Dartifact=${mavenCoordinates}:tar.gz`, `-DoutputDirectory=${folder}`];
      await run('mvn', ['--quiet', '--batch-mode', 'dependency:copy', ...options], { cwd: folder });
      const archivePath = path.join(folder, `${name!}-${version!}.tar.gz`);
      if (
        createHash('sha256')
          .update(await readFile(archivePath))
          .digest('hex') !== sha256
      )
        throw new Error(`${mavenCoordinates} does not have the pinned checksum`);
      await run('tar', ['-xzf', archivePath, '--strip-components=1', '-C', folder]);
      await rm(archivePath);
    },
  };
}

async function hashFiles(folder: string, ...files: readonly string[]): Promise<string> {
  const hash = createHash('sha256');
  for (const file of files) hash.update(await readFile(path.join(folder, file)));
  return hash.digest('hex').slice(0, 12);
}

/** Copies the programs out of a temporary conda environment. This suits programs that need no libraries, such as those written in Go. */
function createCondaRecipe({ programs }: ToolRow, { package: name }: Source<'conda'>): Recipe {
  return {
    needs: 'micromamba',
    key: `conda-${name.replace('=', '-')}-${process.arch}`,
    progress: `downloading ${name} from conda-forge`,
    origin: 'conda-forge',
    bin: 'bin',
    async installInto(folder) {
      const condaEnvFolder = path.join(folder, 'environment');
      await run('micromamba', [
        'create',
        '--yes',
        '--quiet',
        '--prefix',
        condaEnvFolder,
        '--channel',
        'conda-forge',
        name,
      ]);
      await mkdir(path.join(folder, 'bin'));
      for (const program of programs)
        await copyFile(path.join(condaEnvFolder, 'bin', program), path.join(folder, 'bin', program));
      await rm(condaEnvFolder, { recursive: true });
    },
  };
}
