import { loadavg } from 'node:os';

/**
 * Prints a measurement and whether it meets its target, if it has one. A missed target does not fail the
 * benchmark, because the machine may be slow.
 */
export function printMeasurement(what: string, measured: number, bar?: number): void {
  const verdict = bar === undefined ? '' : ` (target: at most ${bar}) ${measured <= bar ? 'met' : 'NOT MET'}`;
  console.log(`  → ${what}: ${measured.toFixed(2)}${verdict}`);
}

export function formatMegabytes(bytes: number): string {
  return `${(bytes / 1e6).toFixed(1)} MB`;
}

export function formatSeconds(ms: number): string {
  return `${(ms / 1000).toFixed(2)} s`;
}

export function formatLoad(): string {
  return `load average ${loadavg()[0]!.toFixed(1)}`;
}

export function textOption(name: string): string | undefined {
  return process.argv.find((arg) => arg.startsWith(`--${name}=`))?.slice(name.length + 3);
}

export function numberOption(name: string, fallback: number): number {
  return Number(textOption(name) ?? fallback);
}
