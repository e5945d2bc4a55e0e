import { execFileSync, spawn } from 'node:child_process';
import { hash } from 'node:crypto';
import { globSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { needs } from '@etcd-kloset/testing';
import { installProgram } from './install-program.ts';
import { MARKER } from './message-frames.ts';

describe('copying the program to a host', () => {
  const FILES = ['build/lib/etcd-kloset.js', 'build/lib/node'];
  let root: string;
  let archive: Buffer;
  beforeEach(() => {
    root = mkdtempSync(path.join(tmpdir(), 'install-program-'));
    mkdirSync(path.join(root, 'build/lib'), { recursive: true });
    for (const file of FILES) writeFileSync(path.join(root, file), file, { mode: 0o755 });
    archive = execFileSync('tar', ['-C', root, '-czf', '-', 'build']);
  });
  afterEach(() => rmSync(root, { recursive: true }));

  /** @param beforeUpload runs when the host is ready for the archive */
  async function install(beforeUpload?: () => Promise<unknown>): Promise<string> {
    const shell = spawn('sh', { stdio: ['pipe', 'pipe', 'inherit'] });
    const lines = createInterface(shell.stdout)[Symbol.asyncIterator]();
    const send = async (input: string | Uint8Array): Promise<string> => {
      if (typeof input !== 'string') await beforeUpload?.();
      shell.stdin.write(typeof input === 'string' ? `${input}\n` : input);
      const line = await lines.next();
      if (line.done === true) throw new Error('The shell has ended.');
      return line.value.slice(MARKER.length);
    };
    const program = {
      digest: 'build',
      scriptDigest: hash('sha256', 'ab').slice(0, 16),
      read: () => Promise.resolve(archive),
    };
    return installProgram({ name: 'cp1', send, note: () => undefined }, program, root).finally(() =>
      shell.stdin.end(),
    );
  }
  const listFiles = (folder: string): string[] => globSync('*/*/*', { cwd: path.dirname(folder) }).sort();

  it('leaves one complete copy if two operators copy it at once', async () => {
    expect(listFiles(await install(() => install()))).toEqual(FILES);
  });

  it.each([
    ['uses the installed program if it is the same build', 'b', 'true', 'opt/etcd-kloset'],
    [
      'lets the installed Node find its libatomic',
      'b',
      'test -x "${LD_LIBRARY_PATH%%:*}/node"',
      'opt/etcd-kloset',
    ],
    ['does not use another build', 'c', 'true', 'var/lib/etcd-kloset/program/build'],
    ['does not use a program whose Node fails', 'b', 'false', 'var/lib/etcd-kloset/program/build'],
  ])('%s', async (_title, script, node, folder) => {
    const lib = path.join(root, 'opt/etcd-kloset/lib');
    mkdirSync(lib, { recursive: true });
    for (const [name, text] of Object.entries({ 'chunk.js': 'a', 'etcd-kloset.js': script, node }))
      writeFileSync(path.join(lib, name), text, { mode: 0o755 });
    expect(await install()).toBe(path.join(root, folder));
  });

  needs('mount').it('uses another folder if the state folder is mounted with noexec', async () => {
    const mountPoint = path.join(root, 'var');
    mkdirSync(mountPoint);
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'noexec', 'tmpfs', mountPoint]);
    try {
      const folder = await install();
      expect(folder).toBe(path.join(root, 'opt/etcd-kloset-recovery/program/build'));
      expect(listFiles(folder)).toEqual(FILES);
    } finally {
      execFileSync('umount', ['-l', mountPoint]);
    }
  });

  it('replaces an incomplete copy, and removes other builds and abandoned drafts', async () => {
    const folder = await install();
    rmSync(path.join(folder, 'lib/node'));
    for (const name of ['older-build', 'new-99999999'])
      mkdirSync(path.join(folder, '..', name, 'lib/node'), { recursive: true });
    expect(listFiles(await install())).toEqual(FILES);
  });
});
