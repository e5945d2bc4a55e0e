/**
 * Measures speed and size, and compares them with other tools in the same run:
 *
 *   npm run bench [-- engine|services|incremental|backlog|follow|load|point-in-time|storage|disk|life|look|features|api-restore|tunnel|ageing|maintenance|recovery|console|fleet|controller|memory|revert|revert-list|requests] [options]
 *
 * Absolute timings vary between runs, so rely on the ratios.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { runCommand } from './run-command.ts';

const DEFAULT_BENCHES = [
  'engine',
  'services',
  'incremental',
  'backlog',
  'follow',
  'load',
  'point-in-time',
  'storage',
  'disk',
  'life',
  'look',
  'features',
  'api-restore',
  'tunnel',
  'ageing',
  'maintenance',
];
// The other benchmarks run only when named, because they need a kube-apiserver, Chromium, root or half an hour.
const BENCHES = [
  ...DEFAULT_BENCHES,
  'recovery',
  'console',
  'fleet',
  'controller',
  'memory',
  'revert',
  'revert-list',
  'requests',
];
const [first, ...rest] = process.argv.slice(2);
const selected = BENCHES.find((name) => name === first);
const args = selected === undefined ? process.argv.slice(2) : rest;
if (selected === undefined && first !== undefined && !first.startsWith('-')) {
  console.error(`Unknown benchmark "${first}". Choose from: ${BENCHES.join(', ')}.`);
  process.exit(2);
}
// Benchmarks reuse store URLs, so the state that the CLI keeps per store must not outlive the run.
process.env['XDG_STATE_HOME'] = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-bench-state-'));
for (const name of selected === undefined ? DEFAULT_BENCHES : [selected]) {
  const ok = runCommand(`bench ${name}`, process.execPath, [`test/bench/${name}-bench.ts`, ...args]);
  if (!ok) process.exitCode = 1;
}
rmSync(process.env['XDG_STATE_HOME'], { recursive: true, force: true });
