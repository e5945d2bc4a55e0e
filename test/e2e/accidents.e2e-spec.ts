/* Ordinary accidents that change a store's timestamps must not change its restore points. */
import path from 'node:path';
import { describeWith, requireEtcd, run } from '@etcd-kloset/testing';
import { HOUR_MS } from '@etcd-kloset/timing';
import { BackedUpCluster } from './support/backed-up-cluster.ts';
import { hostClockAheadEnvironment, postdateFiles, runWithHostClockAhead } from './support/clock-ahead.ts';
import { type CommandResult, runCommand } from './support/command.ts';

/** This is longer than the grace period after a key rotation. */
const DELAY_MS = 3 * HOUR_MS;

await describeWith(requireEtcd(), 'a folder store', () => {
  let prod: BackedUpCluster;
  let copy: string;

  beforeEach(async () => {
    prod = await BackedUpCluster.start();
    copy = path.join(prod.folder, 'copy');
    await prod.client.put('/marker', 'first');
  });
  afterEach(() => prod.stop());

  /** Runs a command on the copy with the owner key, after the delay. */
  const runOnCopy = (...words: string[]): Promise<CommandResult> =>
    runWithHostClockAhead(DELAY_MS, [
      ...words,
      ...['--store', copy, '--key-file', prod.store.identityFile, '--cluster', 'prod'],
    ]);

  /** Stores a new value of the marker in the change log, and returns its revision. */
  async function followWrite(value: string, env?: NodeJS.ProcessEnv): Promise<number> {
    await prod.startFollower(env, '--interval', '1s');
    const revision = Number(await prod.client.put('/marker', value));
    await prod.waitUntilStored();
    expect(await prod.stopFollower()).toMatchObject({ code: 0 });
    return revision;
  }

  async function rotateKeys(store: string): Promise<void> {
    const words = ['keys', 'rotate', '--store', store, '--key-file', prod.store.identityFile];
    expect(await runCommand(words)).toMatchObject({ code: 0 });
  }

  it('has the same restore points and decisions after `cp -r`, hours after a key rotation', async () => {
    await prod.json('policy', 'set', '--keep-last', '2', '--yes');
    const [base, pinned, expired, forgotten] = [
      await prod.backUp(),
      await prod.backUp(),
      await prod.backUp(),
      await prod.backUp(),
    ];
    await prod.json('pin', pinned);
    await prod.backUp();
    await prod.json('forget');
    await prod.json('forget', forgotten, '--yes');
    await followWrite('in the change log');
    await rotateKeys(prod.store.folder);
    expect(await prod.json('snapshots', '--forgotten')).toMatchObject(
      [base, expired, forgotten].map((snapshot) => ({ snapshot })),
    );

    await run('cp', ['-r', prod.store.folder, copy]);
    postdateFiles(copy, DELAY_MS);
    for (const line of [
      'snapshots',
      'snapshots --forgotten',
      'restore-points',
      'policy show',
      'forget --dry-run',
    ]) {
      const words = [...line.split(' '), '--json'];
      expect({ line, ...(await runOnCopy(...words)) }).toEqual({
        line,
        ...(await prod.run(...words)),
        code: 0,
      });
    }
    expect(await runOnCopy('get', 'latest', '/marker', '--time', 'now')).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('in the change log') as string,
    });
    // The rotation has retired the writer's key, which is the only problem of the original too.
    expect(JSON.parse((await runOnCopy('status', '--max-lag', '1d', '--json')).stdout)).toMatchObject({
      problems: [{ code: 'key.expiring' }],
    });
    for (const words of [['check'], ['forget', '--prune']])
      expect(await runOnCopy(...words)).toMatchObject({
        code: 0,
        stderr: expect.not.stringContaining('warning') as string,
      });
  });

  it('restores changes that arrived after their key was retired only with --allow-retired-keys', async () => {
    await prod.backUp();
    await run('cp', ['-rp', prod.store.folder, copy]);
    await rotateKeys(copy);
    const revision = await followWrite('copied late');
    const sinceMs = Date.now();
    await run('cp', ['-r', '-n', path.join(prod.store.folder, 'followed'), copy]);
    postdateFiles(copy, DELAY_MS, sinceMs - 20);

    const get = ['get', 'latest', '/marker', '--revision', String(revision)];
    expect(await runOnCopy(...get)).toEqual({
      code: 1,
      stdout: '',
      stderr: expect.stringContaining('add --allow-retired-keys') as string,
    });
    expect(await runOnCopy('get', 'latest', '/marker', '--time', 'now')).toMatchObject({
      stdout: expect.not.stringContaining('copied late') as string,
      stderr: expect.stringContaining('--allow-retired-keys') as string,
    });
    expect(await runOnCopy(...get, '--allow-retired-keys')).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('copied late') as string,
    });
  });

  it.each([8 * HOUR_MS, 4 * 60_000])(
    'restores the newest write after a clock error of %d ms was corrected',
    async (errorMs) => {
      await prod.backUp();
      await followWrite('before the error');
      const sinceMs = Date.now();
      const misdated = await followWrite('with the wrong clock', hostClockAheadEnvironment(errorMs));
      postdateFiles(prod.store.folder, errorMs, sinceMs);
      await followWrite('after the correction');
      const read = async (...words: string[]): Promise<string> => {
        const { stdout, stderr } = await prod.run('get', 'latest', '/marker', ...words);
        return stdout || stderr;
      };
      expect(await read('--time', 'now')).toContain('after the correction');

      await prod.backUp();
      await followWrite('after the next snapshot');
      expect(await read('--time', 'now')).toContain('after the next snapshot');
      expect(await read('--revision', String(misdated))).toContain('with the wrong clock');
    },
  );
});
