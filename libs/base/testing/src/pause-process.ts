import { type ChildProcess } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';

/** A generous timeout that is reached only if something is wrong. */
const LIMIT_MS = 30_000;

/**
 * Sends SIGSTOP and blocks until all threads of the process have stopped, which can take a moment on a busy
 * machine.
 */
export function pauseProcess(child: ChildProcess): void {
  const { pid } = child;
  if (pid === undefined || !child.kill('SIGSTOP')) return;
  const sleepBuffer = new Int32Array(new SharedArrayBuffer(4));
  for (const deadlineMs = Date.now() + LIMIT_MS; hasRunningThread(pid); Atomics.wait(sleepBuffer, 0, 0, 1)) {
    if (Date.now() > deadlineMs) throw new Error(`process ${pid} does not stop`);
  }
}

/**
 * Whether any thread is still running. Without /proc, this returns false and the caller relies on the signal
 * alone.
 */
function hasRunningThread(pid: number): boolean {
  const procThreadsFolder = `/proc/${pid}/task`;
  try {
    return readdirSync(procThreadsFolder).some((thread) => {
      const threadStatLine = readFileSync(`${procThreadsFolder}/${thread}/stat`, 'latin1');
      // The state follows the name, which is in parentheses and may itself contain them. T, t, Z and X mean
      // stopped or exited.
      return !'TtZX'.includes(threadStatLine.charAt(threadStatLine.lastIndexOf(')') + 2));
    });
  } catch {
    // A thread exited while it was being read.
    return existsSync(procThreadsFolder);
  }
}
