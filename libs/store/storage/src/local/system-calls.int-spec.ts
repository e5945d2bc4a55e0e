import { spawnSync } from 'node:child_process';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { needs } from '@etcd-kloset/testing';
import { listNames } from '../conformance/check.ts';
import { openStorage } from '../open-storage.ts';
import { type Run, runOperationsInChildProcess } from './testing/run-operations.ts';
import { listTemporaryFiles, useTemporaryRootPerTest } from './testing/temporary-root.ts';

const traced =
  'open,openat,write,writev,pwrite64,pwritev,ftruncate,fchmod,fsync,fdatasync,link,linkat,unlink,unlinkat,' +
  'mkdir,mkdirat,rename,renameat,renameat2,access,faccessat,faccessat2';

/** Traces threads and children. With seccomp, only the traced calls stop the process, so Node starts much faster. */
const STRACE = ['strace', '-f', '--seccomp-bpf'] as const;
const canTrace = spawnSync(STRACE[0], [...STRACE.slice(1), '-e', 'trace=fsync', 'true']).status === 0;

/** Uses strace to check the real system calls, to make them fail, and to kill the process during them. */
needs({ description: 'strace and the permission to trace', isMet: canTrace }).describe(
  'the system calls',
  () => {
    const root = useTemporaryRootPerTest();

    beforeEach(async () => {
      await (await openStorage(root.path)).put('before', Buffer.from('x'));
    });

    const namesBeside = async (): Promise<string[]> =>
      (await listNames(await openStorage(root.path), '')).filter((name) => name !== 'before');

    /** Returns the system calls that the operations make under the root after the storage is open. */
    async function traceCalls(...operations: readonly string[]): Promise<string[]> {
      const folder = await mkdtemp(path.join(tmpdir(), 'kloset-trace-'));
      try {
        const log = path.join(folder, 'log');
        const { answers, errorOutput } = await runOperationsInChildProcess(
          root.path,
          ['mark:begin', ...operations],
          [...STRACE, '-y', '-o', log, '-e', `trace=${traced}`],
        );
        expect(errorOutput).toBe('');
        for (const answer of answers) expect(answer).toHaveProperty('result');
        const lines = (await readFile(log, 'utf8')).replaceAll(root.path, 'ROOT').split('\n');
        const begin = lines.findIndex((line) => line.includes('/mark/begin'));
        expect(begin).toBeGreaterThan(0);
        return lines.slice(begin + 1).flatMap(summarizeCall);
      } finally {
        await rm(folder, { recursive: true });
      }
    }

    it('of a put flush the data, link the name, and flush every folder on its path', async () => {
      expect(await traceCalls('put:clusters/a/object:100000')).toEqual([
        'create TMP',
        'write TMP',
        'mode 0444 TMP',
        'flush TMP',
        'mkdir ROOT/clusters',
        'flush ROOT',
        'mkdir ROOT/clusters/a',
        'flush ROOT/clusters',
        'link TMP ROOT/clusters/a/object',
        'unlink TMP',
        'flush ROOT/clusters/a',
      ]);
    });

    it('of a later put into the same folder flush only the data and that folder', async () => {
      const calls = await traceCalls('put:clusters/a/first:10', 'put:clusters/a/second:10');
      expect(calls.slice(calls.indexOf('flush ROOT/clusters/a') + 1)).toEqual([
        'create TMP',
        'write TMP',
        'mode 0444 TMP',
        'flush TMP',
        'link TMP ROOT/clusters/a/second',
        'unlink TMP',
        'flush ROOT/clusters/a',
      ]);
    });

    it('of a put to an existing name flush the object and every folder on its path', async () => {
      await (await openStorage(root.path)).put('clusters/a/object', Buffer.from('x'));
      expect(await traceCalls('put:clusters/a/object:100000')).toEqual([
        'mkdir ROOT/clusters',
        'flush ROOT',
        'mkdir ROOT/clusters/a',
        'flush ROOT/clusters',
        'flush ROOT/clusters/a/object',
        'flush ROOT/clusters/a',
      ]);
    });

    it('of a deletion flush the folder afterwards', async () => {
      await (await openStorage(root.path)).put('clusters/a/object', Buffer.from('x'));
      expect(await traceCalls('delete:clusters/a/object')).toEqual([
        'unlink ROOT/clusters/a/object',
        'flush ROOT/clusters/a',
      ]);
    });

    it('of open, get, stat and list do not modify the folder', async () => {
      expect(await traceCalls('open', 'get:before', 'stat:before', 'list')).toEqual([]);
    });

    /** Puts an object while strace injects an error or signal into the `at`-th call of one kind. */
    async function putWith(call: string, at: number, what: string): Promise<Run> {
      const calls = `${call},${call}at`;
      const known = ['link', 'unlink', 'mkdir'].includes(call) ? calls : call;
      const inject = `inject=${known}:${what}:when=${at}`;
      // strace cannot inject signals in its fast seccomp mode.
      const strace = what.startsWith('signal') ? ['strace', '-f'] : STRACE;
      const prefix = [...strace, '-o', '/dev/null', '-e', `trace=${known}`, '-e', inject];
      return runOperationsInChildProcess(root.path, ['put:a/b/object:300000'], prefix);
    }

    // The flushes in order: 1 the root at open, 2 the file, 3 the root after creating a, 4 a after creating b,
    // 5 b.
    it.each([
      ['writev', 1, 'ENOSPC', 'storage.full', false],
      ['writev', 1, 'EDQUOT', 'storage.full', false],
      ['writev', 1, 'EFBIG', 'storage.too-large', false],
      ['fsync', 2, 'EIO', 'storage.io', false],
      ['fsync', 2, 'EDQUOT', 'storage.full', false],
      ['fsync', 2, 'ESTALE', 'storage.unreachable', true],
      ['fsync', 4, 'EIO', 'storage.io', false],
      ['mkdir', 1, 'ENOSPC', 'storage.full', false],
      ['link', 1, 'EPERM', 'storage.no-hard-links', false],
      ['link', 1, 'ESTALE', 'storage.unreachable', true],
      ['link', 1, 'ENOSPC', 'storage.full', false],
    ])(
      'that fail (%s, call %s, %s) are reported as %s, retryable: %s',
      async (call, at, error, code, retryable) => {
        const { answers } = await putWith(call, at, `error=${error}`);
        expect(answers).toMatchObject([{ code, retryable }]);
        expect(await listTemporaryFiles(root.path)).toEqual([]);
        expect(await namesBeside()).toEqual([]);
        expect(await (await openStorage(root.path)).put('a/b/object', Buffer.from('x'))).toBe('created');
      },
    );

    it('that fail at the last flush fail the put, although the object exists', async () => {
      const { answers } = await putWith('fsync', 5, 'error=EIO');
      expect(answers).toMatchObject([{ code: 'storage.io' }]);
      expect(await namesBeside()).toEqual(['a/b/object']);
      expect(await listTemporaryFiles(root.path)).toEqual([]);
    });

    it.each([
      ['writev', 1, 'nothing'],
      ['fchmod', 1, 'nothing'],
      ['fsync', 2, 'nothing'],
      ['mkdir', 2, 'nothing'],
      ['fsync', 3, 'nothing'],
      ['fsync', 4, 'nothing'],
      ['link', 1, 'nothing or all'],
      ['unlink', 1, 'all'],
      ['fsync', 5, 'all'],
    ])('when the process is killed in %s (call %s) leave %s of the object', async (call, at, left) => {
      const { signal, answers } = await putWith(call, at, 'signal=KILL');
      expect([signal, answers]).toEqual(['SIGKILL', []]);

      const names = await namesBeside();
      if (left === 'nothing') expect(names).toEqual([]);
      if (left === 'all') expect(names).toEqual(['a/b/object']);
      const storage = await openStorage(root.path);
      for (const name of names) expect((await storage.get(name)).byteLength).toBe(300_000);

      const outcome = await storage.put('a/b/object', Buffer.alloc(300_000));
      expect(outcome).toBe(names.length === 0 ? 'created' : 'exists');
      expect((await storage.get('a/b/object')).byteLength).toBe(300_000);
    });
  },
);

/**
 * Shortens a trace line: `fsync(20<ROOT/a>) = 0` becomes `flush ROOT/a`. An open is dropped unless it creates
 * or truncates.
 */
function summarizeCall(line: string): string[] {
  const text = line.replaceAll(/ROOT\/\.tmp\/[0-9a-f-]+/g, 'TMP');
  const [, call, args = ''] = /^\d+\s+([a-z0-9]+)\((.*)$/.exec(text) ?? [];
  const [first, second] = [...args.matchAll(/(?:ROOT|TMP)[^">]*/g)].map(([path]) => path);
  if (call === undefined || first === undefined) return [];
  if (call.startsWith('open')) return /O_CREAT|O_TRUNC/.test(args) ? [`create ${first}`] : [];
  if (/^p?writev?(64)?$/.test(call)) return [`write ${first}`];
  if (call.startsWith('fchmod')) return [`mode ${/, (\d+)/.exec(args)?.[1] ?? '?'} ${first}`];
  if (call === 'fsync' || call === 'fdatasync') return [`flush ${first}`];
  return [[call.replace(/at$/, ''), first, second].filter((word) => word !== undefined).join(' ')];
}
