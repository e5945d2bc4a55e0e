import { fileURLToPath } from 'node:url';
import { CommandFailedError, run } from '@etcd-kloset/testing';

/** Runs a simulation in a process of its own, because it replaces Node's clocks. Returns its output, also if a history has failed. */
export async function runSimulation(options: readonly string[], script = 'simulate.ts'): Promise<string> {
  try {
    return (await run(process.execPath, [fileURLToPath(new URL(script, import.meta.url)), ...options]))
      .stdout;
  } catch (error) {
    if (!(error instanceof CommandFailedError)) throw error;
    return error.stdout + error.stderr;
  }
}

/** `ETCD_KLOSET_SEED` repeats a run. Otherwise each run explores new histories. */
export const FIRST_SEED = process.env['ETCD_KLOSET_SEED'] ?? String(2e9 + (Date.now() % 1e9));
