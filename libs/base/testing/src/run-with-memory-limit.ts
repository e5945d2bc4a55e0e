import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { text } from 'node:stream/consumers';

/** The share of a container's memory limit that Node uses for its heap by default. */
const HEAP_SHARE = 1 / 2;
const POLL_MS = 20;

/**
 * Runs a program that prints one JSON document, and kills it if it exceeds a memory limit, as a container
 * would.
 * @param mebibytes The limit for resident memory, including about 60 MiB for Node itself.
 * @returns The parsed output.
 * @throws if the program was killed or failed.
 */
export async function runWithMemoryLimit(
  mebibytes: number,
  program: string,
  args: readonly string[],
): Promise<unknown> {
  const child = spawn(process.execPath, [program, ...args], {
    env: { ...process.env, NODE_OPTIONS: `--max-old-space-size=${mebibytes * HEAP_SHARE}` },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const exitPromise = once(child, 'close') as Promise<[number | null, NodeJS.Signals | null]>;
  let peakMebibytes = 0;
  const memoryPollTimer = setInterval(() => {
    peakMebibytes = Math.max(peakMebibytes, readPeakMemoryMebibytes(child.pid!));
    if (peakMebibytes > mebibytes) child.kill('SIGKILL');
  }, POLL_MS);
  const [output, stderrText] = await Promise.all([text(child.stdout), text(child.stderr)]);
  const [exitCode, signal] = await exitPromise;
  clearInterval(memoryPollTimer);
  if (exitCode === 0 && peakMebibytes <= mebibytes) return JSON.parse(output);
  throw new Error(
    `The program exited with ${exitCode ?? signal} after using ${Math.round(peakMebibytes)} MiB: ${stderrText.slice(-2000)}`,
  );
}

/** Returns the peak resident memory of a process in MiB, or 0 if it has exited. */
function readPeakMemoryMebibytes(pid: number): number {
  try {
    const [, peakKibText = '0'] =
      /^VmHWM:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'latin1')) ?? [];
    return Number(peakKibText) / 1024;
  } catch {
    return 0;
  }
}
