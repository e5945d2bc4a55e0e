import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { run } from '@etcd-kloset/testing';

/**
 * Provides `/share/bin/node` for the tests' own servers. Only that program gets libatomic, because the product must run on
 * hosts without it.
 */
export async function shareNode(share: string): Promise<void> {
  const [libatomic] = /\/\S+\/libatomic\.so\.1/.exec((await run('ldd', [process.execPath])).stdout)!;
  await run('install', ['-D', '-t', path.join(share, 'node'), process.execPath, libatomic]);
  mkdirSync(path.join(share, 'bin'), { recursive: true });
  const script = '#!/bin/sh\nLD_LIBRARY_PATH=/share/node exec /share/node/node "$@"\n';
  writeFileSync(path.join(share, 'bin/node'), script, { mode: 0o755 });
}
