import { type HostContext } from '@etcd-kloset/recover';
import { runInstalledProgram } from './run-program.ts';

it('returns the beginning of a long message from the installed program', async () => {
  const message = `The namespace shop was deleted.${' Restore it.'.repeat(100)}`;
  const context = { hostFileSystem: { root: '/' } } as HostContext;
  const words = ['-c', 'echo "$0" >&2; exit 1', message];
  expect(await runInstalledProgram(context, { program: '/bin/sh', words })).toMatchObject({
    ok: false,
    stderr: message,
  });
});
