import { existsSync, mkdirSync, readlinkSync } from 'node:fs';
import path from 'node:path';
import { PROGRAM_ON_HOSTS } from '@etcd-kloset/errors';
import { type HostContext } from '@etcd-kloset/recover';
import { temporaryFolder } from '@etcd-kloset/testing';
import { FileChanges } from './file-changes.ts';
import { installProgram, removeProgram } from './installed-program.ts';

const root = temporaryFolder();

describe('a host with the package', () => {
  const context = { hostFileSystem: { root } } as HostContext;
  const folder = path.join(root, path.dirname(PROGRAM_ON_HOSTS));

  it('has the path of the printed commands, until the installation is undone or removed', async () => {
    mkdirSync(`${folder}/lib`, { recursive: true });
    const changes = new FileChanges();
    await installProgram(context, '', changes, '/usr/bin/etcd-kloset');
    expect([readlinkSync(root + PROGRAM_ON_HOSTS), existsSync(`${folder}/lib`)]).toEqual([
      '/usr/bin/etcd-kloset',
      false,
    ]);
    await changes.undo();
    expect(existsSync(`${folder}/lib`)).toBe(true);
    await installProgram(context, '', new FileChanges(), '/usr/bin/etcd-kloset');
    await removeProgram(context);
    expect(existsSync(folder)).toBe(false);
  });
});
