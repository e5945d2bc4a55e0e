import { mkdtempSync } from 'node:fs';
import path from 'node:path';
import { allCommands } from '@etcd-kloset/cli/testing';
import { openStorage } from '@etcd-kloset/storage';
import {
  describeWith,
  EtcdCluster,
  RedisServer,
  requireEtcd,
  requireRedis,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { COMMAND_TABLE, UNKNOWN } from '../e2e/support/exit-codes/command-table.ts';
import { makeTemplate, type Template, Trial } from '../e2e/support/exit-codes/trial.ts';

// exit-codes.compat-spec.ts runs the same table with denied permissions, a full store and damage.

const folder = temporaryFolder();

async function countAccessRecords(trial: Trial): Promise<number> {
  return (await trial.listObjects()).filter((name) => /^journal\/.*-access-/.test(name)).length;
}

await describeWith(Promise.all([requireEtcd(), requireRedis()]), 'the command', ([, redisProgram]) => {
  let etcd: EtcdCluster;
  let redis: RedisServer;
  let template: Template;
  beforeAll(async () => {
    [etcd, redis] = await Promise.all([EtcdCluster.start(), RedisServer.start(redisProgram)]);
    template = await makeTemplate(folder, etcd, redis.url);
  });
  afterAll(() => Promise.all([etcd.stop(), redis.stop()]));

  async function startTrial(): Promise<Trial> {
    const url = mkdtempSync(path.join(folder, 'store-'));
    return Trial.start(template, url, await openStorage(url));
  }

  const selections = allCommands.flatMap(({ name, options }) => {
    const row = COMMAND_TABLE[name];
    const selectsCluster = row !== undefined && 'cluster' in options && row.createsCluster !== true;
    return selectsCluster || row?.unmatched !== undefined ? [{ name, row, selectsCluster }] : [];
  });
  it.each(selections)(
    '$name fails, and names a selector that matches nothing',
    async ({ name, row, selectsCluster }) => {
      const trial = await startTrial();
      const withCluster = selectsCluster
        ? row.usages.map(({ args }) => [...args(trial), '--cluster', UNKNOWN])
        : [];
      const usage = row.usages.at(-1);
      if (usage?.needsObjectLock !== true) await usage?.prepare?.(trial);
      const attempts = [...withCluster, ...(row.unmatched?.(trial) ?? [])];
      expect(attempts).not.toEqual([]);
      const falseReports: string[] = [];
      for (const args of attempts) {
        const earlierRecords = await countAccessRecords(trial);
        const { code, stdout, stderr, changes } = await trial.run([...name.split(' '), ...args]);
        // A command records its access before it reads a snapshot. It must change nothing else.
        const newRecords = (await countAccessRecords(trial)) - earlierRecords;
        expect([args, changes]).toEqual([args, newRecords === 0 ? {} : { '+journal': newRecords }]);
        if (code === 0 || !(stdout + stderr).includes(UNKNOWN))
          falseReports.push(`${args.join(' ')} exited with ${code}:\n${stdout}${stderr}`);
      }
      expect(falseReports).toEqual([]);
    },
  );

  const queries = Object.entries(COMMAND_TABLE).flatMap(([name, { emptyAnswers = [] }]) =>
    emptyAnswers.map((args) => [name, ...args].join(' ')),
  );
  it.each(queries)('%s succeeds, and says that it has found nothing', async (query) => {
    const { code, stdout, stderr } = await (await startTrial()).run(query.split(' '));
    expect([code, stdout + stderr]).toEqual([0, expect.stringMatching(`\\bno .*${UNKNOWN}`)]);
  });
});
