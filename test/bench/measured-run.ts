import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';

export interface MeasuredRun {
  /** Wall time, milliseconds. */
  readonly ms: number;
  /** Peak resident memory in bytes. It is sampled, so it can be slightly below the true peak. */
  readonly peakRss: number;
  readonly stdout: string;
}

const SAMPLE_MS = 10;

/** Runs a program to completion and measures its time and memory. Rejects if it ends with another exit code. */
export function runAndMeasure(
  program: string,
  args: readonly string[],
  env: NodeJS.ProcessEnv = {},
  exitCodes: readonly number[] = [0],
): Promise<MeasuredRun> {
  return new Promise((resolve, reject) => {
    const start = performance.now();
    const child = spawn(program, args, {
      env: { ...process.env, ...env },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    let stdout = '';
    let stderr = '';
    let peakRss = 0;
    child.stdout.on('data', (data: Buffer) => (stdout += data.toString()));
    child.stderr.on('data', (data: Buffer) => (stderr += data.toString()));
    const sampler = setInterval(() => {
      peakRss = Math.max(peakRss, readPeakMemory(child.pid));
    }, SAMPLE_MS);
    child.once('error', reject);
    child.once('close', (code) => {
      clearInterval(sampler);
      const ms = performance.now() - start;
      if (code !== null && exitCodes.includes(code)) resolve({ ms, peakRss, stdout });
      else reject(new Error(`${program} ${args.join(' ')} ended with ${code ?? 'a signal'}:\n${stderr}`));
    });
  });
}

/** Reads the peak that the kernel tracks, so only growth after the last sample is missed. */
function readPeakMemory(pid: number | undefined): number {
  try {
    const status = readFileSync(`/proc/${pid ?? 0}/status`, 'utf8');
    return Number(/^VmHWM:\s+(\d+) kB/m.exec(status)?.[1] ?? 0) * 1024;
  } catch {
    return 0;
  }
}

export function median(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  const middle = Math.floor(sorted.length / 2);
  return sorted.length % 2 === 1 ? sorted[middle]! : (sorted[middle - 1]! + sorted[middle]!) / 2;
}
