/* test/released/host-of-0.7.0 has the files that `setup` of that release writes for the store in format-1-joined. */
import { chmodSync, cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { findInvalidCommands } from '@etcd-kloset/cli/testing';
import { temporaryFolder } from '@etcd-kloset/testing';
import { runCommand } from './support/command.ts';

const RELEASED = path.resolve(import.meta.dirname, '../released');
const HOST = path.join(RELEASED, 'host-of-0.7.0');
const parent = temporaryFolder();

/** Copies the host's configuration and its store. @returns the environment of a command on that host */
function installHost(addedLines = ''): Record<string, string> {
  const folder = mkdtempSync(path.join(parent, 'host-'));
  const at = (name: string): string => path.join(folder, name);
  cpSync(path.join(HOST, 'config'), folder, { recursive: true });
  cpSync(path.join(RELEASED, 'format-1-joined/store'), at('store'), { recursive: true });
  for (const key of ['writer.key', 'keeper.key']) chmodSync(at(key), 0o600);
  const variables = readFileSync(at('backup.env'), 'utf8').replace('/srv/etcd-backups', at('store'));
  writeFileSync(at('backup.env'), variables + addedLines);
  return { ETCD_KLOSET_HOST_CONFIG: folder, STATE_DIRECTORY: folder, XDG_STATE_HOME: folder };
}

function readUnitCommand(unit: string): string {
  return /^ExecStart=\S+\/(etcd-kloset .*)/m.exec(readFileSync(path.join(HOST, 'units', unit), 'utf8'))![1]!;
}

describe('a host that release 0.7.0 has set up', () => {
  it('has units whose commands are valid', async () => {
    const commands = readdirSync(path.join(HOST, 'units')).map(readUnitCommand);
    expect(commands).toHaveLength(4);
    expect(await findInvalidCommands(commands.join('\n'))).toEqual([]);
  });

  it('gives its store and its maintenance key to the commands, and has no unknown variable', async () => {
    const environment = installHost();
    const preview = await runCommand(['forget', '--keep-last', '9', '--dry-run'], environment);
    expect(preview).toMatchObject({ code: 0, stdout: expect.stringContaining('would keep 2') as string });
    expect(preview.stderr).not.toContain('is not a setting');
  });

  it('gives its writer key to the commands if it has no other', async () => {
    const environment = installHost();
    rmSync(path.join(environment['ETCD_KLOSET_HOST_CONFIG']!, 'keeper.key'));
    expect(await runCommand(['snapshots'], environment)).toMatchObject({ code: 0 });
  });

  it('still maintains its store with its unit', async () => {
    const words = readUnitCommand('etcd-kloset-maintenance.service').split(' ').slice(1);
    expect(await runCommand(words, installHost())).toMatchObject({ code: 0 });
  });

  it('applies a variable that backup.env has under its former name', async () => {
    const { stdout } = await runCommand(['policy', 'show'], installHost('ETCD_KLOSET_KEEP_FOLLOWED=33d\n'));
    expect(stdout).toMatch(/recovery window +33 days +\[variable\]/);
  });
});
