import { accessSync, constants } from 'node:fs';
import path from 'node:path';
import { mountSmallDisk } from '../small-disk.ts';

/** What a test needs from the machine: root, the permission to mount, a program on PATH, or anything else. */
export type Prerequisite =
  'root' | 'mount' | { readonly program: string } | { readonly description: string; readonly isMet: boolean };

export interface TestDefiners {
  readonly it: (title: string, test: jest.ProvidesCallback, timeoutMs?: number) => void;
  readonly describe: (title: string, suite: () => void) => void;
}

/** Starts the reason in the title of a skipped test. The test runner lists these reasons after the run. */
export const SKIP_MARKER = '[needs ';

/**
 * Returns `it` and `describe` for tests that cannot run on every machine:
 *
 *     needs('mount').it('reports a full disk', async () => { ... });
 *     needs('root', { program: 'dpkg' }).describe('the Debian package', () => { ... });
 *
 * If a prerequisite is missing, the test is skipped with the reason in its title. Under `CI=true` it fails, so that
 * a check cannot silently stop running. For a program that can be downloaded, use `describeWith`.
 */
export function needs(...prerequisites: readonly Prerequisite[]): TestDefiners {
  const unmetPrerequisites = prerequisites.map(checkPrerequisite).filter(({ isMet }) => !isMet);
  if (unmetPrerequisites.length === 0) return { it, describe };
  const unmetPrerequisitesText = unmetPrerequisites.map(({ description }) => description).join(' and ');
  const definePlaceholderTest = (title: string): void => defineUnrunnableTest(title, unmetPrerequisitesText);
  return { it: definePlaceholderTest, describe: definePlaceholderTest };
}

/** Defines one test in place of a test or suite that cannot run. It is skipped, or fails under `CI=true`. */
export function defineUnrunnableTest(title: string, missing: string): void {
  // eslint-disable-next-line no-restricted-syntax -- This is the one place that skips for a missing prerequisite.
  (process.env['CI'] === 'true' ? it : it.skip)(`${title} ${SKIP_MARKER}${missing}]`, () => {
    throw new Error(`This test needs ${missing}. Under CI=true, a missing prerequisite is a failure.`);
  });
}

/** Returns the path of a program on PATH, or undefined. */
export function findProgram(name: string): string | undefined {
  return (process.env['PATH'] ?? '')
    .split(path.delimiter)
    .map((folder) => path.join(folder, name))
    .find(isExecutable);
}

function checkPrerequisite(prerequisite: Prerequisite): { description: string; isMet: boolean } {
  if (prerequisite === 'root') return { description: 'root', isMet: process.geteuid?.() === 0 };
  if (prerequisite === 'mount') return { description: 'the permission to mount', isMet: canMount() };
  if (!('program' in prerequisite)) return prerequisite;
  const { program } = prerequisite;
  return { description: `the program ${program}`, isMet: findProgram(program) !== undefined };
}

function canMount(): boolean {
  const disk = mountSmallDisk(1);
  disk?.remove();
  return disk !== undefined;
}

function isExecutable(file: string): boolean {
  try {
    accessSync(file, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
