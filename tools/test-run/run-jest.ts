import { spawnSync } from 'node:child_process';
import {
  chmodSync,
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  rmSync,
  statfsSync,
  writeFileSync,
} from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { bundleProgram, removePreviousBuild } from '../../apps/cli/build.ts';
import { listTestPrograms } from '../../libs/base/testing/src/test-programs.ts';
import { bundleThreads } from '../build-services.ts';
import { BUNDLED_THREADS } from '../spec-support/bundled-threads.ts';

/** An upper bound for the temporary files that a test run keeps at one time. */
const TEMP_BYTES = 8 * 1024 ** 3;
/** Node never evicts entries from its compile cache. One run creates about 10,000 entries of 8 kB each. */
const MAX_COMPILE_CACHE_ENTRIES = 40_000;

const CACHE = path.dirname(BUNDLED_THREADS);
const JEST = path.join(
  path.dirname(createRequire(import.meta.url).resolve('jest/package.json')),
  'bin/jest.js',
);

/** Runs Jest, and returns its exit code. */
export function runJest(args: readonly string[]): Promise<number> {
  return withTestEnvironment(args, (env) => spawnJest(args, env));
}

/**
 * Bundles the programs that the tests start, and calls `run` with the variables for a test process, which name a
 * private temporary folder. `args` are Jest's arguments.
 */
export async function withTestEnvironment<Result>(
  args: readonly string[],
  run: (env: NodeJS.ProcessEnv) => Result | Promise<Result>,
): Promise<Result> {
  await bundleThreads(BUNDLED_THREADS);
  const program = createNumberedFolder(path.join(CACHE, 'program-under-test'));
  const temp = mkdtempSync(path.join(findRamDisk() ?? tmpdir(), 'kloset-'));
  try {
    // The CLI is bundled once per run, because bundling takes longer than most test files.
    const needsProgram = args.some((arg) => ['int', 'e2e', 'console', 'compat', 'extended'].includes(arg));
    if (needsProgram) await bundleProgram(program, { run: 'apps/cli/src/run.ts', ...listTestPrograms() });
    // Some end-to-end tests run the CLI from apps/cli/dist, as users do. Packaging always rebuilds that folder.
    if (args.some((arg) => ['e2e', 'console'].includes(arg))) {
      const dist = path.resolve(import.meta.dirname, '../../apps/cli/dist');
      await removePreviousBuild(dist);
      cpSync(program, dist, { recursive: true });
    }
    // Some test servers run as the user `nobody`.
    chmodSync(temp, 0o755);
    for (const name of ['state', 'run']) mkdirSync(path.join(temp, name));
    return await run({
      // V8 reports imprecise coverage for code that it loads from the compile cache.
      ...(!args.includes('--coverage') && { NODE_COMPILE_CACHE: prepareCompileCache() }),
      ETCD_KLOSET_TEST_DISK: '/var/tmp',
      ...process.env,
      TMPDIR: temp,
      // Without credentials, the AWS SDK would ask the machine's metadata service.
      AWS_EC2_METADATA_DISABLED: 'true',
      // Tests reuse store URLs, so the state that the CLI keeps per store must not outlive the run.
      XDG_STATE_HOME: path.join(temp, 'state'),
      // See `ensureSharedFixtureFolder` in libs/base/testing.
      ETCD_KLOSET_TEST_RUN: path.join(temp, 'run'),
      ...(needsProgram && { ETCD_KLOSET_PROGRAM_UNDER_TEST: program }),
    });
  } finally {
    for (const folder of [temp, program]) rmSync(folder, { recursive: true, force: true });
  }
}

function spawnJest(args: readonly string[], env: NodeJS.ProcessEnv): number {
  // The terminal also sends ^C to Jest. This process must survive it to delete the temporary files.
  const ignore = (): void => undefined;
  process.on('SIGINT', ignore);
  const { status } = spawnSync(
    process.execPath,
    ['--experimental-vm-modules', '--no-warnings=ExperimentalWarning', JEST, ...args],
    { stdio: 'inherit', env },
  );
  process.off('SIGINT', ignore);
  return status ?? 1;
}

/** Returns the folder of Node's compile cache, which cuts the load time of all sources from 5.7 s to 4 s. */
function prepareCompileCache(): string {
  const folder = path.join(CACHE, 'compiled');
  if (globSync('*/*', { cwd: folder }).length > MAX_COMPILE_CACHE_ENTRIES)
    rmSync(folder, { recursive: true });
  return folder;
}

/**
 * Creates `PREFIX-N` with the lowest free number. Concurrent runs get different folders, while consecutive runs
 * get the same one and so hit the compile cache, which is keyed by path.
 */
function createNumberedFolder(prefix: string): string {
  for (let number = 1; ; number++) {
    const folder = `${prefix}-${number}`;
    try {
      mkdirSync(folder);
      return folder;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
    }
  }
}

/** Returns /dev/shm if TMPDIR is unset, and /dev/shm has enough free space and is not mounted `noexec`. */
function findRamDisk(): string | undefined {
  const folder = '/dev/shm';
  if (process.env['TMPDIR'] !== undefined || !existsSync(folder)) return undefined;
  const { bavail, bsize } = statfsSync(folder);
  if (bavail * bsize < TEMP_BYTES) return undefined;
  const script = path.join(mkdtempSync(path.join(folder, 'kloset-')), 'try');
  writeFileSync(script, '#!/bin/sh\n', { mode: 0o700 });
  const { status } = spawnSync(script);
  rmSync(path.dirname(script), { recursive: true });
  return status === 0 ? folder : undefined;
}
