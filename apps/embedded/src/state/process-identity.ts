import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';

/** Identifies a process, even if its pid is reused later. */
export interface ProcessIdentity {
  readonly pid: number;
  /** The start time in the system's own format, or undefined if it is unavailable. */
  readonly began: string | undefined;
}

export function identifyProcess(pid: number): ProcessIdentity {
  return { pid, began: readStartTime(pid) };
}

/** Whether this same process is still running. Without start times, only the pid is compared. */
export function isAlive({ pid, began: recordedStartTime }: ProcessIdentity): boolean {
  try {
    process.kill(pid, 0);
  } catch (error) {
    // EPERM means that the process exists and belongs to another user.
    if ((error as NodeJS.ErrnoException).code !== 'EPERM') return false;
  }
  const currentStartTime = readStartTime(pid);
  return (
    recordedStartTime === undefined ||
    currentStartTime === undefined ||
    recordedStartTime === currentStartTime
  );
}

function readStartTime(pid: number): string | undefined {
  try {
    if (process.platform === 'linux') {
      // The name in parentheses may hold spaces; the start time is the 20th field after it (proc(5)).
      const procStatFields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ').at(-1)!.split(' ');
      // A zombie has exited, even though it has not been reaped.
      return procStatFields[0] === 'Z' ? 'ended' : procStatFields[19];
    }
    return execFileSync('ps', ['-o', 'lstart=', '-p', String(pid)], {
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'ignore'],
    }).trim();
  } catch {
    // The process is gone, or the system cannot report start times.
    return undefined;
  }
}
