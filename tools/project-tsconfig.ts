/* Gives the type checker a TypeScript configuration that loads one project, and only what it imports. */
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';

const ROOT = path.resolve(import.meta.dirname, '..');

/** Returns the path of a configuration for these folders, and writes it if necessary. */
export function ensureProjectTsconfig(folders: readonly string[]): string {
  const include = folders.map((folder) => path.resolve(ROOT, folder));
  const ownConfig = path.join(include[0]!, 'tsconfig.json');
  if (existsSync(ownConfig)) return ownConfig;
  const config = path.join(
    ROOT,
    '.cache/typecheck',
    `${include.map((folder) => path.basename(folder)).join('+')}.json`,
  );
  const json = JSON.stringify({ extends: path.join(ROOT, 'tsconfig.json'), include });
  if (existsSync(config) && readFileSync(config, 'utf8') === json) return config;
  mkdirSync(path.dirname(config), { recursive: true });
  // Nx runs several projects at once, and none may read a partial file.
  writeFileSync(`${config}.${process.pid}`, json);
  renameSync(`${config}.${process.pid}`, config);
  return config;
}
