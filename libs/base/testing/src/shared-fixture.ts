import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { mkdtemp, rename } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';

let processFolder: string | undefined;

/**
 * Returns a fixture folder that all test files of a run share, across processes. The first caller fills it.
 * Callers may read or copy it, but must not modify it.
 */
export async function ensureSharedFixtureFolder(
  name: string,
  fill: (folder: string) => Promise<void>,
): Promise<string> {
  const fixtureFolder = path.join(
    process.env['ETCD_KLOSET_TEST_RUN'] ?? (processFolder ??= createProcessFolder()),
    name,
  );
  if (existsSync(fixtureFolder)) return fixtureFolder;
  const unfinishedFolder = await mkdtemp(`${fixtureFolder}-`);
  await fill(unfinishedFolder);
  // If two processes fill it concurrently, the first rename wins.
  await rename(unfinishedFolder, fixtureFolder).catch((error: unknown) => {
    if (!existsSync(fixtureFolder)) throw error;
  });
  return fixtureFolder;
}

/** Creates a per-process folder for callers outside a test run, such as benchmarks. */
function createProcessFolder(): string {
  const folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-made-'));
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }));
  return folder;
}
