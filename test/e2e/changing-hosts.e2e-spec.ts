/* What the hosts of `setup` report while etcd's members change. The cluster campaign repeats this on real hosts. */
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describeWith, requireEtcd, requireRedis } from '@etcd-kloset/testing';
import { startCommand } from './support/command.ts';
import { HostUnits } from './support/monitoring/host-units.ts';
import { Installation, MINUTE_MS } from './support/monitoring/installation.ts';

await describeWith(Promise.all([requireEtcd(), requireRedis()]), 'three hosts', () => {
  let site: Installation;
  let units: HostUnits;
  let hosts: [string, string, string];

  async function monitorUntilSettled(names?: string[]): Promise<string[]> {
    const early = await units.monitor(names);
    await site.jump(3 * MINUTE_MS);
    return [...early, ...(await units.monitor(names))];
  }

  beforeAll(async () => {
    site = new Installation();
    await site.start({ etcd: { members: 3 } });
    units = await HostUnits.start(site);
    hosts = units.names as typeof hosts;
    // The tests stay within one hour, so that no snapshot becomes due.
    await site.jump(61 * MINUTE_MS - (site.clock.now() % (60 * MINUTE_MS)));
    await site.backUp();
  });
  afterAll(() => site.stop());

  it('name a member without an installation until it has one, even with the newer key of an overlap', async () => {
    expect(await monitorUntilSettled(hosts.slice(0, 2))).toEqual(['[WARNING] Host has no installation']);
    expect((await units.run(hosts[0], ['status'])).stderr).toContain(`${hosts[2]} has no installation`);
    const newKey = path.join(site.folder, 'new.key');
    await site.command(['keys', 'rotate', '--overlap', '30d']);
    await site.command(['keys', 'writer', '--output', newKey]);
    await units.run(hosts[2], ['run-unit', 'status'], { ETCD_KLOSET_WRITER_KEY_FILE: newKey });
    const messages = await monitorUntilSettled([hosts[0]]);
    expect(messages.filter((title) => title.includes('installation'))).toEqual([
      '[RESOLVED] Host has no installation',
    ]);
  });

  it("report a dead member although another host's problem is open", async () => {
    units.variables[hosts[1]] = { ETCD_KLOSET_SPOOL_DIR: path.join(site.folder, 'absent') };
    expect(await monitorUntilSettled()).toEqual(['[WARNING] Next backup would fail: unusable spool folder']);
    await site.etcd.members[2]!.stop();
    expect([await monitorUntilSettled(), units.lastPing]).toEqual([
      ['[WARNING] etcd member down'],
      'success',
    ]);
    units.setOnAll({});
    expect(await units.monitor([hosts[1]])).toEqual([
      '[RESOLVED] Next backup would fail: unusable spool folder',
    ]);
  });

  it('do not fail a backup that is not due on the host of the dead member', async () => {
    expect(await units.run(hosts[2], ['run-unit', 'backup'])).toMatchObject({
      code: 0,
      stderr: expect.stringContaining('no backup is due') as string,
    });
  });

  it('name a host that has left, which stays quiet even without the store', async () => {
    await units.removeMember(hosts[2]);
    expect(await monitorUntilSettled()).toEqual([
      '[RESOLVED] etcd member down',
      '[WARNING] Host has left the cluster',
    ]);
    const { folder } = site.store;
    renameSync(folder, `${folder}-moved`);
    expect([await units.monitor([hosts[2]]), units.lastPing]).toEqual([[], 'success']);
    renameSync(`${folder}-moved`, folder);
  });

  it('tell the workstation which hosts are left', async () => {
    const bin = path.join(site.folder, 'bin');
    mkdirSync(bin);
    const ssh = `#!/bin/sh\nwhile [ $# -gt 0 ] && [ "$1" != -- ]; do shift; done\necho "$2" >>${bin}/hosts\nexit 255\n`;
    writeFileSync(`${bin}/ssh`, ssh, { mode: 0o755 });
    const workstation = {
      XDG_STATE_HOME: path.join(site.folder, 'workstation'),
      PATH: `${bin}:/usr/bin:/bin`,
    };
    // The workstation knows the host that has left, and not yet the second one.
    await site.startCommand(
      ['clusters', 'add', '--cluster', 'prod', '--ssh', `${hosts[0]},${hosts[2]}`],
      workstation,
    ).result;
    for (const command of ['recover', 'setup']) {
      writeFileSync(`${bin}/hosts`, '');
      await startCommand([command, '--check', '--cluster', 'prod'], workstation).result;
      expect(new Set(readFileSync(`${bin}/hosts`, 'utf8').match(/\S+/g))).toEqual(new Set(hosts.slice(0, 2)));
    }
  });

  it('end that warning when it is confirmed', async () => {
    await site.confirmWithCommand();
    expect(await units.monitor([hosts[0]])).toEqual(['[RESOLVED] Host has left the cluster']);
  });
});
