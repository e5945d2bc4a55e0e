import { execFile } from 'node:child_process';
import { type HostFiles } from '@etcd-kloset/hosts';

/** Whether this process runs on the host itself, and so shares its processes and its systemd. With `--host-root` it may not. */
export function runsOnHostItself({ root }: HostFiles): boolean {
  return root === '/';
}

export interface ProgramResult {
  readonly ok: boolean;
  readonly stdout: string;
  /** Standard error, or why the program could not be started. */
  readonly stderr: string;
}

/** Runs a program from the host's PATH. A failure is returned, not thrown. @throws the signal's reason */
export async function runOnHost(
  program: string,
  args: readonly string[],
  signal?: AbortSignal,
  maxStderrLength = 500,
): Promise<ProgramResult> {
  const result = await new Promise<ProgramResult>((resolve) => {
    execFile(program, args, (error, stdout, stderr) => {
      resolve({
        ok: error === null,
        stdout,
        stderr: (stderr || (error?.message ?? '')).trim().slice(-maxStderrLength),
      });
    });
  });
  // Ctrl-C also ends the child process. Report that as an interrupt, not as a failure of the child.
  signal?.throwIfAborted();
  return result;
}
