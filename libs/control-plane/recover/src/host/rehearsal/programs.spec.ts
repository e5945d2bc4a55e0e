import { isHostFault, startServer } from './programs.ts';

it.each<[string, boolean, string, ...string[]]>([
  ['does not exist', true, '/nonexistent/etcd'],
  ['cannot be started by its wrapper', true, 'sh', '-c', 'exec /nonexistent/kube-apiserver'],
  ['is killed', true, 'sh', '-c', 'kill -KILL $$'],
  ['fills the disk', true, 'sh', '-c', 'echo "write wal: no space left on device" >&2; exit 1'],
  ['rejects its configuration', false, 'sh', '-c', 'echo "unknown flag: --mistyped" >&2; exit 1'],
])('a server that %s is a fault of the spare host: %s', async (_, isFault, program, ...args) => {
  const problem = await startServer(program, args, {
    findProblem: () => Promise.resolve('it does not answer'),
    timeoutMs: 60_000,
    signal: new AbortController().signal,
  });
  expect(isHostFault(problem!)).toBe(isFault);
});
