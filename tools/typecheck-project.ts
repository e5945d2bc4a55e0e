/**
 * Type-checks one workspace package and the sources that it imports. This is the Nx target `typecheck`.
 *
 *   npx node tools/typecheck-project.ts libs/base/errors [more folders]
 */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';

const ROOT = path.resolve(import.meta.dirname, '..');
const folders = process.argv.slice(2).map((name) => path.resolve(ROOT, name));
const [project] = folders;
if (project === undefined) throw new Error('Name a project folder, for example libs/base/errors.');

// The console has its own configuration, with the types of the browser.
let config = path.join(project, 'tsconfig.json');
if (!existsSync(config)) {
  config = path.join(ROOT, '.cache/typecheck', `${path.basename(project)}.json`);
  mkdirSync(path.dirname(config), { recursive: true });
  writeFileSync(config, JSON.stringify({ extends: path.join(ROOT, 'tsconfig.json'), include: folders }));
}
const tsc = path.join(ROOT, 'node_modules/typescript-native/bin/tsc');
process.exitCode = spawnSync(process.execPath, [tsc, '-p', config], { stdio: 'inherit' }).status ?? 1;
