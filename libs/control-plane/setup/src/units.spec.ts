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
  storeFolder: undefined,
};

describe('the units of setup', () => {
  it('all run in the slice that yields to etcd', () => {
    const services = Object.entries(formatUnits(OPTIONS)).filter(([name]) => name.endsWith('.service'));
    expect(services.map(([, text]) => /^Slice=(.*)/m.exec(text)?.[1])).toEqual(Array(5).fill('kloset.slice'));
  });

  it("run in the sandbox of the archive's unit, and leave /var/lib/etcd-backup alone", () => {
    expect(formatUnits(OPTIONS)['etcd-backup.service']).toMatch(
      /^StateDirectory=etcd-kloset-backup\nExecStart=\/bin\/true run-unit backup\n[^]*^DynamicUser=yes$[^]*^SystemCallFilter=/m,
    );
  });

  it('let only the units that copy write to a second folder, which may be missing', () => {
    const units = Object.entries(formatUnits({ ...OPTIONS, secondStoreFolder: '/mnt/copy' }));
    expect(units.filter(([, text]) => text.includes('/mnt/copy'))).toEqual(
      ['etcd-backup.service', 'etcd-kloset-maintenance.service'].map((name): unknown[] => [
        name,
        expect.stringMatching(/^ReadWritePaths="-\/mnt\/copy"$/m),
      ]),
    );
  });

  it('are only those for maintenance on a retention machine', () => {
    expect(Object.keys(formatUnits({ ...OPTIONS, role: 'retention' })).sort()).toEqual(
      listUnitNames('retention').sort(),
    );
  });

  needs({ program: 'systemd-analyze' }).it('pass systemd-analyze, also with a folder store', async () => {
    for (const storeFolder of [undefined, '/mnt/100% "etcd"']) {
      const units = Object.entries(
        formatUnits({ ...OPTIONS, storeFolder, secondStoreFolder: '/mnt/a copy' }),
      );
      for (const [name, text] of units) writeFileSync(path.join(folder, name), text);
      const files = units.map(([name]) => path.join(folder, name));
      expect(await run('systemd-analyze', ['verify', ...files])).toEqual({ stdout: '', stderr: '' });
    }
  });
});
