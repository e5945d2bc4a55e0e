import { existsSync, globSync } from 'node:fs';
import path from 'node:path';

const root = path.resolve(import.meta.dirname, '../../../..');

/**
 * Lists the programs that tests run as child processes, keyed by bundle name. `tools/jest.ts` bundles them
 * because a bundle loads three times faster.
 */
export function listTestPrograms(): Record<string, string> {
  const programSourcePaths = globSync(['libs/*/*/src/**/*-main.ts', 'libs/*/*/examples/*.ts'], { cwd: root });
  return Object.fromEntries(
    programSourcePaths.filter((file) => !file.endsWith('spec.ts')).map((file) => [toBundleName(file), file]),
  );
}

/** Returns the bundle of a test program, or its source file if it has not been bundled. */
export function resolveTestProgram(source: string): string {
  const bundleFolder = process.env['ETCD_KLOSET_PROGRAM_UNDER_TEST'];
  const bundlePath = path.join(bundleFolder ?? '', `${toBundleName(path.relative(root, source))}.js`);
  return bundleFolder !== undefined && existsSync(bundlePath) ? bundlePath : source;
}

function toBundleName(file: string): string {
  return file.replace(/\.ts$/, '').replaceAll(path.sep, '-');
}
