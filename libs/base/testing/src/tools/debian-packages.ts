import { mkdir, readdir, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { run } from '../run.ts';
import { ToolUnavailableError } from './tool-unavailable.ts';

/** The keys that sign Debian's archive and its mirrors. */
const KEYRING = '/usr/share/keyrings/debian-archive-keyring.gpg';

/**
 * Finds the URL of Debian's main archive among the machine's apt sources. It matches by suite name, which
 * differs in other distributions.
 */
const MAIN_ARCHIVE =
  /^(\S+) (?:bullseye|bookworm|trixie|forky|duke|sid|(?:old){0,2}stable|testing|unstable) main$/m;

/**
 * Downloads packages from a Debian suite and unpacks them with `folder` as the root. It uses the machine's
 * mirror and proxies, but changes nothing on the machine: apt gets a private state under `folder`, and no
 * package is installed or configured.
 */
export async function unpackDebianPackages(
  folder: string,
  suite: string,
  packages: readonly string[],
): Promise<void> {
  const aptFolder = path.join(folder, '.apt');
  const env = await setUpPrivateApt(aptFolder, suite);
  await run('apt-get', ['-q', 'update'], { env });
  const downloadsFolder = path.join(aptFolder, 'downloads');
  await run('apt-get', ['-q', 'download', ...packages], { env, cwd: downloadsFolder });
  for (const file of await readdir(downloadsFolder)) {
    await run('dpkg-deb', ['-x', path.join(downloadsFolder, file), folder]);
  }
  await rm(aptFolder, { recursive: true });
}

/** Creates a private apt state and configuration, and returns the environment that selects them. */
async function setUpPrivateApt(aptFolder: string, suite: string): Promise<NodeJS.ProcessEnv> {
  const indexTargetsArgs = ['--format', '$(REPO_URI) $(RELEASE) $(COMPONENT)', 'Created-By: Packages'];
  const { stdout: indexTargetsOutput } = await run('apt-get', ['indextargets', ...indexTargetsArgs]);
  const [, mirrorUrl] = MAIN_ARCHIVE.exec(indexTargetsOutput) ?? [];
  if (mirrorUrl === undefined) {
    throw new ToolUnavailableError('this machine has no Debian archive among its apt sources');
  }
  for (const name of ['lists/partial', 'cache/archives/partial', 'downloads', 'empty']) {
    await mkdir(path.join(aptFolder, name), { recursive: true });
  }
  await writeFile(
    path.join(aptFolder, 'suite.list'),
    `deb [signed-by=${KEYRING}] ${mirrorUrl} ${suite} main\n`,
  );
  await writeFile(path.join(aptFolder, 'status'), '');
  await writeFile(path.join(aptFolder, 'apt.conf'), await buildPrivateAptConfig(aptFolder));
  return { ...process.env, APT_CONFIG: path.join(aptFolder, 'apt.conf'), LC_ALL: 'C' };
}

async function buildPrivateAptConfig(aptFolder: string): Promise<string> {
  const { stdout } = await run('apt-config', ['dump']);
  // Keep the machine's proxies and timeouts, but not its hooks or package preferences.
  const inheritedSettings = stdout
    .split('\n')
    .filter((line) => /^Acquire::/.test(line) && !/^Acquire::(IndexTargets|Languages)\b/.test(line));
  return [
    ...inheritedSettings,
    'Acquire::Languages "none";',
    'Dir::Etc::main "/dev/null";',
    `Dir::Etc::parts "${aptFolder}/empty";`,
    'Dir::Etc::preferences "/dev/null";',
    `Dir::Etc::preferencesparts "${aptFolder}/empty";`,
    `Dir::Etc::sourcelist "${aptFolder}/suite.list";`,
    `Dir::Etc::sourceparts "${aptFolder}/empty";`,
    `Dir::State::lists "${aptFolder}/lists";`,
    `Dir::State::status "${aptFolder}/status";`,
    `Dir::Cache "${aptFolder}/cache";`,
    // apt's download user cannot access a folder under a home directory.
    'APT::Sandbox::User "root";',
    '',
  ].join('\n');
}
