/**
 * Measures the services with many clusters:
 *
 *   npm run bench -- fleet [--part=scale|pipeline|workers|self-backed] [--skip-build]
 *
 *   scale         [--clusters=1000] [--sample=100] [--folder=KEPT_FOLDER]
 *                 [--phases=register,backup,maintenance,restart,idle,hourly,replication,follow]
 *   pipeline      [--clusters=200] [--large-fleet=2000] [--snapshots=500] [--release=BUILT_CHECKOUT]
 *   workers       [--clusters=200]
 *   self-backed   [--clusters=1000] [--log-minutes=20] [--minutes=6] [--no-browser]
 */
import { execFileSync } from 'node:child_process';
import { textOption } from './report.ts';

const PARTS = {
  scale: () => import('./fleet/scale.ts'),
  pipeline: () => import('./fleet/pipeline.ts'),
  workers: () => import('./fleet/workers.ts'),
  'self-backed': () => import('./fleet/self-backed.ts'),
};

const parts = Object.entries(PARTS).filter(([name]) => name === (textOption('part') ?? name));
if (parts.length === 0) throw new Error(`--part must be one of ${Object.keys(PARTS).join(', ')}.`);
if (!process.argv.includes('--skip-build'))
  for (const script of ['apps/cli/build.ts', 'tools/build-services.ts'])
    execFileSync(process.execPath, [script], { stdio: 'inherit' });
for (const [, run] of parts) await run();
