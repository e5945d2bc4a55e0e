import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { type EtcdClient, EtcdCluster, needs, run, temporaryFolder } from '@etcd-kloset/testing';
import { runCommand, runJson } from '../e2e/support/command.ts';
import { eventually } from '../e2e/support/eventually.ts';
import {
  buildEarlierRelease,
  EARLIER_NODE,
  PREVIOUS_RELEASE,
  RELEASE_0_4,
  RELEASE_0_5,
  RELEASE_0_6,
} from './support/earlier-release.ts';

const releases = {
  '0.4.0': await buildEarlierRelease(RELEASE_0_4),
  '0.5.0': await buildEarlierRelease(RELEASE_0_5),
  '0.6.0': await buildEarlierRelease(RELEASE_0_6),
  '0.7.0': await buildEarlierRelease(PREVIOUS_RELEASE),
};
const suite = needs({ description: 'the full Git history', isMet: releases['0.4.0'] !== undefined }).describe;
const parent = temporaryFolder();

interface Snapshot {
  readonly snapshot: string;
}

suite('a store that an earlier release has created', () => {
  const RELEASES = ['0.4.0', '0.5.0', '0.6.0', '0.7.0'] as const;
  let program: string;
  let etcd: EtcdCluster;
  let client: EtcdClient;
  let folder: string;
  let env: NodeJS.ProcessEnv;

  async function previous<Answer>(...words: string[]): Promise<Answer> {
    const options = { env: { ...process.env, ...env } };
    return JSON.parse((await run(EARLIER_NODE, [program, ...words, '--json'], options)).stdout) as Answer;
  }
  const current = <Answer>(...words: string[]): Promise<Answer> => runJson<Answer>(words, env);
  const maintenanceKey = (): string => `--key-file=${path.join(folder, 'maintenance.key')}`;
  const listIds = async (version: typeof current): Promise<string[]> =>
    (await version<Snapshot[]>('snapshots')).map(({ snapshot }) => snapshot);
  const readMarker = async (version: typeof current, ...point: string[]): Promise<string> =>
    JSON.stringify(await version('get', ...point, '/marker'));

  async function backUp(version: typeof current, marker: string, ...words: string[]): Promise<string> {
    await client.put('/marker', marker);
    return (await version<Snapshot>('backup', ...words)).snapshot;
  }

  /** Stores a write with the follower of the earlier release, and returns its revision. */
  async function followWrite(marker: string): Promise<number> {
    const revision = Number(await client.put('/marker', marker));
    const follower = spawn(EARLIER_NODE, [program, 'follow', '--interval', '1s'], {
      env: { ...process.env, ...env },
      stdio: 'ignore',
    });
    const closed = once(follower, 'close');
    try {
      await eventually('the follower stores the write', 90_000, async () => {
        const ranges = await current<{ to: number }[]>('restore-points');
        return ranges.some(({ to }) => to === revision) ? undefined : JSON.stringify(ranges);
      });
    } finally {
      follower.kill();
      await closed;
    }
    return revision;
  }

  async function createStore(release: keyof typeof releases): Promise<void> {
    program = path.join(releases[release]!, 'apps/cli/src/main.ts');
    etcd = await EtcdCluster.start();
    client = await etcd.createClient();
    for (let key = 0; key < 20; key++) await client.put(`/data/${key}`, 'value');
    folder = mkdtempSync(path.join(parent, 'test-'));
    const keyFile = path.join(folder, 'owner.key');
    env = { ETCD_KLOSET_STORE: path.join(folder, 'store'), XDG_STATE_HOME: path.join(folder, 'state') };
    await previous('init', '--generate-identity', keyFile);
    env['ETCD_KLOSET_KEY_FILE'] = keyFile;
    await previous('keys', 'maintenance', maintenanceKey().replace('key-file', 'output'));
    env = { ...env, ETCD_KLOSET_CLUSTER: 'prod', ETCDCTL_ENDPOINTS: etcd.endpoints.join() };
  }
  afterEach(() => etcd.stop());

  it.each(RELEASES)(
    'keeps every restore point that %s promised, and what it has forgotten stays forgotten',
    async (release) => {
      await createStore(release);
      // Without an interval, the pace of this test would decide whether its backups count as scheduled.
      await previous('policy', 'set', '--keep-last', '2', '--backup-interval', '1s', '--yes');
      const pinned = await backUp(previous, 'pinned');
      await previous('pin', pinned);
      const forgotten = await backUp(previous, 'forgotten');
      await backUp(previous, 'base');
      const revision = await followWrite('in the change log');
      for (const marker of ['next to last', 'last']) await backUp(previous, marker);
      await previous('forget', maintenanceKey());
      const [ids, ranges] = [await listIds(previous), await previous<object[]>('restore-points')];
      expect(ids).not.toContain(forgotten);

      await current('forget', '--prune', maintenanceKey());
      expect(await listIds(current)).toEqual(ids);
      expect(await current('restore-points')).toMatchObject(ranges);
      expect(await readMarker(current, pinned)).toContain('pinned');
      expect(await readMarker(current, 'latest', `--revision=${revision}`)).toContain('in the change log');
      await current('check', '--read-data');
      await current('status');
    },
  );

  it.each(RELEASES)(
    'holds the snapshots from before a data loss until %s has confirmed it',
    async (release) => {
      await createStore(release);
      const ids = [await backUp(previous, 'first'), await backUp(previous, 'before the loss')];
      await etcd.etcdctl(['del', '--prefix', '/data/']);
      ids.push(await backUp(previous, 'after the loss'));
      const forget = ['forget', '--keep-last', '1', maintenanceKey()];
      await expect(previous(...forget)).rejects.toThrow(/has 1 key/);

      expect(await runCommand([...forget, '--prune'], env)).toMatchObject({ code: 1 });
      expect(await listIds(current)).toEqual(ids);
      await previous(...forget, '--accept');
      await current(...forget, '--prune');
      await current('status');
    },
  );

  it('gets backups and restores from both the previous release and this version', async () => {
    await createStore('0.7.0');
    await backUp(previous, 'before the upgrade');
    const requested = await backUp(current, 'requested', '--keep-for', '30d');
    const revision = await followWrite('in the change log');
    const newest = await backUp(previous, 'after the upgrade');
    for (const version of [previous, current]) {
      expect(await readMarker(version, requested)).toContain('requested');
      expect(await readMarker(version, newest)).toContain('after the upgrade');
      expect(await readMarker(version, 'latest', `--revision=${revision}`)).toContain('in the change log');
    }
    await previous('restore', requested, '--output', path.join(folder, 'restored.db'));
    await previous('check', '--read-data');
  });

  it('loses nothing to the prune of 0.4.0 once this version has stored a requested backup', async () => {
    await createStore('0.4.0');
    await backUp(previous, 'before the upgrade');
    await backUp(current, 'requested', '--keep-for', '30d');
    await followWrite('in the change log');
    await backUp(previous, 'after the upgrade');
    const listData = (): string[] =>
      readdirSync(path.join(folder, 'store'), { recursive: true, encoding: 'utf8' }).filter((name) =>
        /^followed\/|\/(snapshots|chunks|tables)\//.test(name),
      );
    const data = listData();
    await expect(previous('prune', '--keep-change-log', '0', maintenanceKey())).rejects.toThrow(
      /does not recognize/,
    );
    await expect(previous('forget', '--keep-last', '1', '--prune', maintenanceKey())).rejects.toThrow(
      /does not recognize/,
    );
    expect(listData()).toEqual(data);
  });

  it('lists a requested backup again after the retention of 0.4.0 has forgotten it', async () => {
    await createStore('0.4.0');
    const requested = await backUp(current, 'requested', '--keep-for', '30d');
    const newest = await backUp(previous, 'newest');
    await previous('forget', '--keep-last', '1', maintenanceKey());
    expect(await listIds(current)).toEqual([newest]);
    await current('forget', '--keep-last', '1', '--prune', maintenanceKey());
    expect(await listIds(current)).toEqual([requested, newest]);
    expect(await readMarker(current, requested)).toContain('requested');
  });
});
