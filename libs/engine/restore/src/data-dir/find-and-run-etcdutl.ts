import { access, constants, stat } from 'node:fs/promises';
import path from 'node:path';
import { spawn } from 'node:child_process';
import { SnapshotOperationError, getNohupSpawnOptions } from '@etcd-kloset/snapshot-io';

/**
 * The etcd program that creates a data directory from a snapshot file. This is etcdutl, or etcdctl for etcd
 * 3.4, which has no etcdutl. etcdctl 3.5 can restore too, but from 3.6 on only etcdutl can.
 */
export interface RestoreTool {
  readonly path: string;
  readonly program: 'etcdutl' | 'etcdctl';
  /** The program's version, such as 3.5.16. */
  readonly version: string;
  /** Whether it supports `--bump-revision` and `--mark-compacted`. */
  readonly canBumpRevision: boolean;
}

/** The first release whose etcdctl cannot restore. */
const ETCDUTL_ONLY = { major: 3, minor: 6 };

/**
 * Finds the restore program and determines its version and features.
 *
 * @param givenPath a path or a name. By default PATH is searched for etcdutl, then for etcdctl.
 * @throws SnapshotOperationError `restore.no-etcdutl`, `restore.etcdutl-failed`
 */
export async function findRestoreTool(
  givenPath: string | undefined,
  signal?: AbortSignal,
): Promise<RestoreTool> {
  if (givenPath !== undefined) {
    const programPath = await findProgram(givenPath);
    if (programPath === undefined) throw noToolError(`there is no program ${givenPath}`);
    return identifyRestoreTool(programPath, signal);
  }
  const etcdutl = await findOnPath('etcdutl');
  if (etcdutl !== undefined) return identifyRestoreTool(etcdutl, signal);
  const etcdctl = await findOnPath('etcdctl');
  if (etcdctl === undefined) throw noToolError('there is no etcdutl on PATH');
  try {
    return await identifyRestoreTool(etcdctl, signal);
  } catch (error) {
    if (!(error instanceof SnapshotOperationError)) throw error;
    throw noToolError('there is no etcdutl on PATH, and the etcdctl there cannot restore', error);
  }
}

async function identifyRestoreTool(file: string, signal: AbortSignal | undefined): Promise<RestoreTool> {
  const { stdout } = await runTool(file, ['version'], signal);
  const match = /^(etcdutl|etcdctl) version: (\S+)$/m.exec(stdout);
  if (match === null) throw noToolError(`${file} does not identify itself as etcdutl`);
  const program = match[1] as RestoreTool['program'];
  const version = match[2]!;
  const majorMinorVersion = parseMinorVersion(version);
  if (majorMinorVersion === undefined)
    throw noToolError(`${file} reports the version ${version}, which is not an etcd version`);
  if (program === 'etcdctl' && compareMinors(majorMinorVersion, ETCDUTL_ONLY) >= 0) {
    throw noToolError(`${file} is etcdctl ${version}, which can no longer restore snapshots`);
  }
  const restoreHelpOutput = await runTool(file, ['snapshot', 'restore', '--help'], signal);
  return {
    path: file,
    program,
    version,
    canBumpRevision: restoreHelpOutput.stdout.includes('--bump-revision'),
  };
}

/** Finds an executable file by its path, or by its name on PATH. */
export async function findProgram(givenPath: string): Promise<string | undefined> {
  if (!givenPath.includes('/')) return findOnPath(givenPath);
  const file = path.resolve(givenPath);
  return (await isExecutableFile(file)) ? file : undefined;
}

async function findOnPath(name: string): Promise<string | undefined> {
  for (const folder of (process.env['PATH'] ?? '').split(path.delimiter)) {
    if (folder === '') continue;
    const file = path.join(folder, name);
    if (await isExecutableFile(file)) return file;
  }
  return undefined;
}

async function isExecutableFile(file: string): Promise<boolean> {
  try {
    await access(file, constants.X_OK);
    return (await stat(file)).isFile();
  } catch {
    // The file is missing or not executable. A later folder on PATH may have the program.
    return false;
  }
}

function noToolError(message: string, cause?: unknown): SnapshotOperationError {
  return new SnapshotOperationError('restore.no-etcdutl', message, {
    advice: 'Install etcdutl, or specify its path with --etcdutl. The official etcd image also contains it.',
    cause,
  });
}

/** The major and minor version of an etcd release, which determine compatibility. */
export interface EtcdMinor {
  readonly major: number;
  readonly minor: number;
}

/** Parses versions such as `3.5.16`, `3.6.0-rc.1` and `3.5`. Returns undefined for anything else. */
export function parseMinorVersion(version: string | undefined): EtcdMinor | undefined {
  const match = /^v?(\d{1,5})\.(\d{1,5})(?:[.\-+]|$)/.exec(version ?? '');
  return match === null ? undefined : { major: Number(match[1]), minor: Number(match[2]) };
}

/** Returns a negative number if `a` is older than `b`. */
export function compareMinors(a: EtcdMinor, b: EtcdMinor): number {
  return a.major - b.major || a.minor - b.minor;
}

export function formatMinorVersion({ major, minor }: EtcdMinor): string {
  return `${major}.${minor}`;
}

/** The size limit for the output that is kept from a tool. etcd's tools normally print far less. */
const MAX_OUTPUT = 1024 * 1024;

/**
 * Runs an etcd tool without a shell. It waits for the process to exit, even after the signal is aborted.
 *
 * @throws SnapshotOperationError `restore.etcdutl-failed` with the tool's error message; the signal's reason
 */
export async function runTool(
  file: string,
  args: readonly string[],
  signal: AbortSignal | undefined,
): Promise<{ stdout: string; stderr: string }> {
  signal?.throwIfAborted();
  const child = spawn(file, args, {
    stdio: ['ignore', 'pipe', 'pipe'],
    env: buildToolEnvironment(),
    ...getNohupSpawnOptions(),
  });
  const terminateChild = (): void => {
    child.kill('SIGTERM');
  };
  signal?.addEventListener('abort', terminateChild, { once: true });
  try {
    const output = { stdout: '', stderr: '' };
    for (const name of ['stdout', 'stderr'] as const) {
      child[name].setEncoding('utf8').on('data', (text: string) => {
        output[name] = (output[name] + text).slice(-MAX_OUTPUT);
      });
    }
    const exitFailureText = await new Promise<string | undefined>((resolve, reject) => {
      child.on('error', (cause) => reject(toolFailedError(file, 'cannot be run', '', cause)));
      child.on('close', (code, exitSignal) => {
        if (code === 0) resolve(undefined);
        else resolve(code === null ? `was ended by ${exitSignal}` : `ended with exit code ${code}`);
      });
    });
    signal?.throwIfAborted();
    if (exitFailureText !== undefined)
      throw toolFailedError(
        `${file} ${args.slice(0, 2).join(' ')}`,
        exitFailureText,
        extractErrorLine(output),
      );
    return output;
  } finally {
    signal?.removeEventListener('abort', terminateChild);
  }
}

/**
 * Returns the environment without the inherited ETCD_*, ETCDCTL_* and ETCDUTL_* variables, because etcdctl fails if a
 * setting is given as both a flag and a variable.
 */
function buildToolEnvironment(): NodeJS.ProcessEnv {
  const nonEtcdEnvEntries = Object.entries(process.env).filter(([name]) => !/^ETCD(CTL|UTL)?_/.test(name));
  return { ...Object.fromEntries(nonEtcdEnvEntries), ETCDCTL_API: '3' };
}

/** Extracts the error from a tool's output: the last `Error:` line, or else the last line. */
function extractErrorLine({ stdout, stderr }: { stdout: string; stderr: string }): string {
  const lines = `${stdout}\n${stderr}`.split('\n').filter((line) => line.trim() !== '');
  return lines.findLast((line) => line.startsWith('Error: ')) ?? lines.at(-1) ?? '';
}

function toolFailedError(
  command: string,
  failureDescription: string,
  toolErrorLine: string,
  cause?: unknown,
): SnapshotOperationError {
  const isDiskFull = /no space left on device/i.test(toolErrorLine);
  return new SnapshotOperationError(
    isDiskFull ? 'restore.output-full' : 'restore.etcdutl-failed',
    `${command} ${failureDescription}${toolErrorLine === '' ? '' : `: ${toolErrorLine.slice(0, 1000)}`}`,
    {
      advice: isDiskFull
        ? 'Free some disk space: a restore needs space for both the snapshot file and the data directory.'
        : 'See the error message of the tool. Its partial output was removed.',
      cause,
    },
  );
}
