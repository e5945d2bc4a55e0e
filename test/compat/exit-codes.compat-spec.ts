import { mkdtempSync } from 'node:fs';
import path from 'node:path';
import { openStorage, type Storage } from '@etcd-kloset/storage';
import {
  buildPolicyAllowingAllExcept,
  describeWith,
  EtcdCluster,
  MinioServer,
  RedisServer,
  requireEtcd,
  requireMinio,
  requireRedis,
  S3_PERMISSIONS,
  temporaryFolder,
} from '@etcd-kloset/testing';
import {
  expectSuccess,
  findFalseReport,
  runUsage,
  USAGES,
} from '../e2e/support/exit-codes/expect-work-or-failure.ts';
import { makeTemplate, type Template, Trial } from '../e2e/support/exit-codes/trial.ts';
import { mapConcurrently } from '@etcd-kloset/timing';
import { checkStore } from '@etcd-kloset/kloset';

const folder = temporaryFolder();
const LACK_OF_SPACE = /quota is used up|store is full|store still rejects writes/;
/** Matches nothing, so that only a command that has done its work passes. */
const NO_CAUSE = /(?!)/;
const tools = Promise.all([requireEtcd(), requireRedis(), requireMinio()]);

await describeWith(tools, 'the command', ([, redisProgram, minioProgram]) => {
  let etcd: EtcdCluster;
  let redis: RedisServer;
  let minio: MinioServer;
  let template: Template;
  const users = new Map<string, NodeJS.ProcessEnv>();
  let trials = 0;
  beforeAll(async () => {
    [etcd, redis, minio] = await Promise.all([
      EtcdCluster.start(),
      RedisServer.start(redisProgram),
      MinioServer.start(minioProgram),
    ]);
    template = await makeTemplate(folder, etcd, redis.url);
  });
  afterAll(() => Promise.all([etcd.stop(), redis.stop(), minio.stop()]));

  function openBucket(url: string): Promise<Storage> {
    const { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey } = minio.credentials;
    return openStorage(url, { s3Credentials: () => Promise.resolve({ accessKeyId, secretAccessKey }) });
  }

  /** Each trial has a versioned bucket of its own. */
  async function withTrial<Result>(
    use: (trial: Trial, bucket: string) => Promise<Result>,
    parameters = '',
  ): Promise<Result> {
    const bucket = `trial-${++trials}`;
    await minio.makeBucket(bucket, { objectLock: true });
    const url = minio.url(bucket);
    const storage = await openBucket(url);
    try {
      return await use(await Trial.start(template, url + parameters, storage, minio.credentials), bucket);
    } finally {
      await storage.close();
    }
  }

  async function getUserWithout(permissions: readonly string[]): Promise<NodeJS.ProcessEnv> {
    const key = permissions.join();
    if (!users.has(key))
      users.set(key, await minio.addUser(`user-${users.size}`, buildPolicyAllowingAllExcept(...permissions)));
    return users.get(key)!;
  }

  it.each(USAGES)(
    '$title does its work on MinIO, or fails and names the missing permission or the lack of space',
    async ({ command, usage }) => {
      const baseline = await withTrial(async (trial) => {
        const outcome = await runUsage(trial, command, usage);
        expectSuccess(trial, usage, outcome);
        return outcome;
      });
      const runWithFault = (
        cause: RegExp,
        apply: (bucket: string) => Promise<NodeJS.ProcessEnv | undefined>,
      ): Promise<string | undefined> =>
        withTrial(async (trial, bucket) => {
          const outcome = await runUsage(trial, command, usage, () => apply(bucket));
          return findFalseReport(trial, usage, baseline, outcome, cause);
        });
      const falseReports: string[] = [];
      for (const [index, permission] of S3_PERMISSIONS.entries()) {
        // Every command needs the first two. If it then works without all remaining ones, it needs none of them.
        const denyRemaining = (): Promise<NodeJS.ProcessEnv> => getUserWithout(S3_PERMISSIONS.slice(index));
        if (index >= 2 && (await runWithFault(NO_CAUSE, denyRemaining)) === undefined) break;
        const report = await runWithFault(RegExp(`${permission}\\b`), () => getUserWithout([permission]));
        if (report !== undefined) falseReports.push(`Without ${permission}, it ${report}`);
      }
      const report = await runWithFault(LACK_OF_SPACE, (bucket) =>
        minio.setQuota(bucket, 1).then(() => undefined),
      );
      if (report !== undefined) falseReports.push(`In a full store, it ${report}`);
      expect(falseReports).toEqual([]);
    },
    600_000,
  );

  it.each(USAGES)('$title does its work under a compliance lock, and hides no object', ({ command, usage }) =>
    withTrial(async (trial) => {
      // The objects are locked only after the usage has prepared them.
      const lockEverything = async (): Promise<undefined> => {
        const storage = await openBucket(trial.url);
        const until = new Date(new Date().setUTCHours(48, 0, 0, 0));
        await mapConcurrently(await trial.listObjects(), 8, (name) => storage.lock!.extend(name, until));
        await storage.close();
      };
      const outcome = await runUsage(trial, command, usage, lockEverything);
      expectSuccess(trial, usage, outcome);
      expect(Object.keys(outcome.changes).filter((change) => change.startsWith('-'))).toEqual([]);
      expect((await checkStore(trial)).problems).toEqual([]);
    }, '&lock=compliance:30d'),
  );

  async function startTrial(): Promise<Trial> {
    const url = mkdtempSync(path.join(folder, 'store-'));
    return Trial.start(template, url, await openStorage(url));
  }

  const DAMAGE: Readonly<Record<string, (trial: Trial) => Promise<void>>> = {
    'a corrupt older record': (trial) => trial.corruptObjects(RegExp(`snapshots/${trial.ids.older}`)),
    'lost chunks': (trial) => trial.deleteObjects(/\/chunks\//),
  };
  it.each(USAGES.filter(({ usage }) => usage.needsObjectLock !== true && usage.needsEmptyStore !== true))(
    '$title does all of its work in a damaged store, or fails and names the damage',
    async ({ command, usage }) => {
      const intact = await startTrial();
      const baseline = await runUsage(intact, command, usage);
      expectSuccess(intact, usage, baseline);
      const falseReports: string[] = [];
      for (const [damage, apply] of Object.entries(DAMAGE)) {
        const trial = await startTrial();
        const outcome = await runUsage(trial, command, usage, () => apply(trial).then(() => undefined));
        const report = findFalseReport(
          trial,
          usage,
          baseline,
          outcome,
          /corrupt|missing|cannot be read|unreadable|lost|not have the expected header/,
        );
        if (report !== undefined) falseReports.push(`With ${damage}, it ${report}`);
      }
      expect(falseReports).toEqual([]);
    },
  );
});
