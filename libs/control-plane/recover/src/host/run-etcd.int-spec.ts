import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describeWith, requireEtcd, withoutEtcdVariables } from '@etcd-kloset/testing';
import { COMMON_FLAGS } from './run-etcd.ts';

await describeWith(requireEtcd(), "the copy of a member's data", (tools) => {
  it('runs without a quota, so that a large database raises no alarm', async () => {
    const dataDir = await mkdtemp(path.join(tmpdir(), 'kloset-copy-'));
    const flags = ['--listen-peer-urls=http://127.0.0.1:0', '--advertise-client-urls=http://127.0.0.1:0'];
    const child = spawn(tools.etcd, [...flags, ...COMMON_FLAGS], {
      cwd: dataDir,
      stdio: ['ignore', 'ignore', 'pipe'],
      env: withoutEtcdVariables(process.env),
    });
    const ended = once(child, 'close');
    try {
      let output = '';
      for await (const text of child.stderr.setEncoding('utf8')) {
        output += text as string;
        if (/ready to serve client requests/.test(output)) break;
      }
      expect(output).toContain('disabled backend quota');
    } finally {
      child.kill('SIGKILL');
      await ended;
      await rm(dataDir, { recursive: true, force: true });
    }
  });
});
