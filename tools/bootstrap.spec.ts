import { spawnSync, type SpawnSyncReturns } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';

/** Runs the bootstrap in a clone without packages, with a shell script in place of npm. */
function bootstrapWith(npm: string): SpawnSyncReturns<string> {
  const clone = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-bootstrap-'));
  try {
    for (const name of ['bootstrap.mjs', 'missing-packages.mjs'])
      cpSync(path.join(import.meta.dirname, name), path.join(clone, 'tools', name));
    writeFileSync(path.join(clone, 'npm'), `#!/bin/sh\n${npm}\n`, { mode: 0o755 });
    return spawnSync(process.execPath, [path.join(clone, 'tools/bootstrap.mjs')], {
      env: { PATH: clone },
      encoding: 'utf8',
    });
  } finally {
    rmSync(clone, { recursive: true });
  }
}

it("the bootstrap script installs the packages without npm's warnings", () => {
  const { status, stdout } = bootstrapWith('echo "$@"');
  expect(status).toBe(0);
  expect(stdout).toMatch(/^Installing packages .*\nci .*--loglevel=error\n$/);
});

it('the bootstrap script shows the errors of a failed installation, and fails', () => {
  const { status, stderr } = bootstrapWith('echo "npm error code E404" >&2; exit 1');
  expect({ status, stderr }).toEqual({
    status: 1,
    stderr: 'npm error code E404\nbootstrap: npm ci failed\n',
  });
});
