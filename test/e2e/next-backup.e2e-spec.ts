/* What the hosts of `setup` report when their next backup would fail. The table of failures has more causes in etcd. */
import { rmSync, statfsSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import {
  describeWith,
  MinioServer,
  mountSmallDisk,
  needs,
  requireEtcd,
  requireMinio,
  requireRedis,
} from '@etcd-kloset/testing';
import { type CommandResult } from './support/command.ts';
import { HostUnits } from './support/monitoring/host-units.ts';
import { Installation, MINUTE_MS } from './support/monitoring/installation.ts';

const BUCKET = 'backups';
const USER = 'host';
const READ_ONLY = {
  Version: '2012-10-17',
  Statement: [{ Effect: 'Allow', Action: ['s3:Get*', 's3:List*'], Resource: ['arn:aws:s3:::*'] }],
};
const LATE = { ETCD_KLOSET_MAX_AGE: '1ms' };

async function listCauses(status: Promise<CommandResult>): Promise<string[]> {
  const { problems } = JSON.parse((await status).stdout) as {
    problems: { code: string; causedBy: string | null }[];
  };
  return problems.flatMap(({ code, causedBy }) => (causedBy === null ? code : []));
}

await describeWith(
  Promise.all([requireMinio(), requireEtcd(), requireRedis()]),
  'three hosts with a locked bucket',
  ([program]) => {
    let site: Installation;
    let minio: MinioServer;
    let units: HostUnits;
    const listTestWrites = async (): Promise<string[]> =>
      (await minio.request('GET', `/${BUCKET}?versions`)).match(/probe-0{8}/g) ?? [];

    beforeAll(async () => {
      site = new Installation();
      minio = site.own(await MinioServer.start(program));
      await minio.makeBucket(BUCKET, { objectLock: true });
      const url = `${minio.url(BUCKET, 'main')}&lock=compliance:30d`;
      await site.start({
        etcd: { members: 3 },
        places: () => ({ main: { url } }),
        env: await minio.addUser(USER),
      });
      units = await HostUnits.start(site);
      await site.backUp();
    });
    afterAll(() => site.stop());

    it('make test writes only while the backups are late, and leave one object', async () => {
      expect([await units.monitor(), await listTestWrites()]).toEqual([[], []]);
      for (const host of units.names.slice(1)) await units.run(host, ['status'], LATE);
      expect(await listTestWrites()).toHaveLength(1);
    });

    it.each([
      [
        'Store full',
        'store.full',
        'store.full',
        (isBroken: boolean) => minio.setQuota(BUCKET, isBroken ? 1 : 0),
      ],
      // Away from the hosts, a denied write says nothing, because a monitor may have read-only credentials.
      [
        'Store unavailable: access denied',
        'store.unavailable',
        'backup.too-old',
        (isBroken: boolean) => minio.addUser(USER, isBroken ? READ_ONLY : undefined),
      ],
    ])('each report "%s" if it rejects writes', async (title, codeOnHost, codeElsewhere, setBroken) => {
      const firstHost = units.names[0]!;
      await setBroken(true);
      units.setOnAll(LATE);
      expect([await units.monitor(units.names.toReversed()), units.lastPing]).toEqual([
        units.names.map(() => `[CRITICAL] ${title}`),
        'fail',
      ]);
      expect(await listCauses(units.run(firstHost, ['status', '--json']))).toEqual([codeOnHost]);
      expect(await listCauses(site.runCommand(['status', '--json'], LATE))).toEqual([codeElsewhere]);
      await setBroken(false);
      // The incident stays open until the backups have caught up.
      expect([await units.monitor(units.names.toReversed()), units.lastPing]).toEqual([[], 'fail']);
      units.setOnAll({});
      expect([await units.monitor(), units.lastPing]).toEqual([
        units.names.map(() => `[RESOLVED] ${title}`),
        'success',
      ]);
    });

    it('leave a failed backup to the status unit while the store is unavailable too', async () => {
      const host = units.names[0]!;
      const broken = {
        ETCD_KLOSET_USER: 'root',
        ETCD_KLOSET_PASSWORD_FILE: path.join(site.folder, 'lost-password'),
      };
      await minio.removeUser(USER);
      expect(await units.run(host, ['run-unit', 'backup'], broken)).toMatchObject({
        code: 1,
        stderr: expect.stringContaining('lost-password') as string,
      });
      expect(await units.monitor([host])).toEqual(['[CRITICAL] Store unavailable: credentials rejected']);
      await minio.addUser(USER);
      expect(await units.monitor([host])).toEqual(['[RESOLVED] Store unavailable: credentials rejected']);
    });

    it('report an etcd that has stopped, and the backup that then fails, as one incident', async () => {
      await Promise.all(site.etcd.members.map((member) => member.stop()));
      expect(await units.monitor()).toEqual([]);
      expect(await units.runDueBackup(units.names[0]!)).toMatchObject({ code: 1 });
      await site.jump(3.5 * MINUTE_MS);
      expect(await units.monitor()).toEqual(['[CRITICAL] etcd unavailable: no member answers']);
      expect(await listCauses(site.runCommand(['status', '--json']))).toEqual(['etcd.unavailable']);
      await Promise.all(site.etcd.members.map((member) => member.start()));
      expect(await units.monitor()).toEqual([]);
      await site.backUp();
      expect(await units.monitor()).toEqual(['[RESOLVED] etcd unavailable: no member answers']);
    });
  },
);

await describeWith(Promise.all([requireEtcd(), requireRedis()]), 'a host with a full disk', () => {
  needs('mount').it('reports its store or its spool folder before a backup is late', async () => {
    const [site, disk] = [new Installation(), mountSmallDisk(16)!];
    const filler = path.join(disk.folder, 'filler');
    try {
      await site.start({ places: () => ({ main: { url: path.join(disk.folder, 'store') } }) });
      const units = await HostUnits.start(site);
      const host = units.names[0]!;
      await site.backUp();
      const { bavail, bsize } = statfsSync(disk.folder);
      writeFileSync(filler, Buffer.alloc(bavail * bsize));
      const { stderr } = await units.run(host, ['run-unit', 'status'], {
        ETCD_KLOSET_SPOOL_DIR: disk.folder,
      });
      expect(stderr).toMatch(/cannot take a backup: the spool folder .* has 0 bytes free/);
      await site.jump(61 * MINUTE_MS);
      expect(await units.run(host, ['run-unit', 'backup'])).toMatchObject({ code: 1 });
      expect(await units.monitor()).toEqual(['[CRITICAL] Store full']);
      expect(await listCauses(units.run(host, ['status', '--json']))).toEqual(['store.full']);
      rmSync(filler);
      expect(await units.monitor()).toEqual(['[RESOLVED] Store full']);
    } finally {
      await site.stop();
      disk.remove();
    }
  });
});

await describeWith(Promise.all([requireEtcd(), requireRedis()]), 'a host whose key was retired', () => {
  it('is not healthy, and says how to renew the key', async () => {
    const site = new Installation();
    try {
      await site.start({});
      const units = await HostUnits.start(site);
      await site.backUp();
      expect([await units.monitor(), units.lastPing]).toEqual([[], 'success']);
      await site.command(['keys', 'rotate']);
      expect([await units.monitor(), units.lastPing]).toEqual([
        ['[CRITICAL] Store unavailable: retired key'],
        'fail',
      ]);
      expect(await units.run(units.names[0]!, ['status'])).toMatchObject({
        code: 1,
        stderr: expect.stringMatching(/this host's key is retired.*keys writer/s) as string,
      });
    } finally {
      await site.stop();
    }
  });
});
