import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { needs, run, temporaryFolder } from '@etcd-kloset/testing';
import { formatUnits, listUnitNames, type UnitOptions } from './units.ts';

const folder = temporaryFolder();
const OPTIONS: UnitOptions = {
  backupUnit: readFileSync(
    path.join(import.meta.dirname, '../../../../apps/cli/archive/systemd/etcd-backup.service'),
    'utf8',
  ),
  role: 'member',
  program: '/bin/true',
  position: 1,
  memberCount: 3,
  storeFolder: undefined,
};

describe('the units of setup', () => {
  it('give each of three hosts its own time', () => {
    const listTimes = (timer: string): string[] =>
      [0, 1, 2].map(
        (position) => /^OnCalendar=\S+ (\S+)/m.exec(formatUnits({ ...OPTIONS, position })[timer]!)![1]!,
      );
    expect(listTimes('etcd-backup.timer')).toEqual(['*:00:10', '*:10:10', '*:20:10']);
    expect(listTimes('etcd-kloset-status.timer')).toEqual(['*:00/3:30', '*:01/3:30', '*:02/3:30']);
  });

  it("run in the sandbox of the archive's unit, and leave /var/lib/etcd-backup alone", () => {
    expect(formatUnits(OPTIONS)['etcd-backup.service']).toMatch(
      /^StateDirectory=etcd-kloset-backup\nExecStart=\/bin\/true run-unit backup\n[^]*^DynamicUser=yes$[^]*^SystemCallFilter=/m,
    );
  });

  it('are only those for maintenance on a retention machine', () => {
    expect(Object.keys(formatUnits({ ...OPTIONS, role: 'retention' })).sort()).toEqual(
      listUnitNames('retention').sort(),
    );
  });

  needs({ program: 'systemd-analyze' }).it('pass systemd-analyze, also with a folder store', async () => {
    for (const storeFolder of [undefined, '/mnt/100% "etcd"']) {
      const units = Object.entries(formatUnits({ ...OPTIONS, storeFolder }));
      for (const [name, text] of units) writeFileSync(path.join(folder, name), text);
      const files = units.map(([name]) => path.join(folder, name));
      expect(await run('systemd-analyze', ['verify', ...files])).toEqual({ stdout: '', stderr: '' });
    }
  });
});
