import { chmodSync, cpSync, mkdtempSync, readdirSync, rmSync, unlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { PutBucketLifecycleConfigurationCommand, S3Client } from '@aws-sdk/client-s3';
import { describeWith, MinioServer, requireMinio } from '@etcd-kloset/testing';
import { buildProgram, type Program } from './testing/program.ts';

const RELEASED = path.resolve(import.meta.dirname, '../../../test/released/format-1');

let program: Program;
let folder: string;
const at = (name: string): string => path.join(folder, name);
beforeAll(async () => {
  program = await buildProgram();
  folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-lost-'));
});
afterAll(() => {
  program.removeTemporaryBuild();
  rmSync(folder, { recursive: true, force: true });
});

describe('a store of an earlier release that loses its oldest files', () => {
  const store = ['--store', '/'];
  const owner = (): string[] => [...store, '--key-file', at('identity.txt')];
  const writer = (): string[] => [...store, '--key-file', at('writer.key')];
  const roots = (): string[] =>
    readdirSync(at('store'), { recursive: true, encoding: 'utf8' }).filter((name) =>
      /^(kloset|keys.*age)/.test(name),
    );
  const expire = (): void => roots().forEach((name) => unlinkSync(path.join(at('store'), name)));

  beforeAll(async () => {
    cpSync(RELEASED, folder, { recursive: true });
    for (const file of readdirSync(folder))
      if (/\.(txt|key)$|^passphrase$/.test(file)) chmodSync(at(file), 0o600);
    store[1] = at('store');
    await program.runAndParseJson([
      'restore',
      'latest',
      ...owner(),
      '--cluster',
      'prod',
      '--output',
      at('prod.db'),
    ]);
  });

  it('is not mistaken for an empty location before backup copies of the files exist', async () => {
    cpSync(at('store'), at('moved'), { recursive: true });
    unlinkSync(at('moved/kloset.json'));
    for (const words of [
      ['snapshots', '--store', at('moved'), '--key-file', at('writer.key')],
      ['init', at('moved'), '--generate-identity', at('new.key')],
      ['copy', '--from', at('store'), '--to', at('moved')],
    ]) {
      const { code, stderr } = await program.run(words);
      expect({ code, stderr }).toMatchObject({
        code: 1,
        stderr: expect.not.stringMatching(/\binit\b/) as string,
      });
    }
    // This machine remembers the store id, so it can recreate the file.
    unlinkSync(at('store/kloset.json'));
    expect(await program.runAndParseJson(['snapshots', ...writer()])).not.toEqual([]);
    expect(roots()).toContain('kloset.json');
  });

  it('opens with every key from the copies that the next backup writes, and gets the files back', async () => {
    const there = roots();
    await program.runAndParseJson(['import', at('prod.db'), ...writer(), '--cluster', 'prod']);
    for (const key of [owner(), writer(), [...store, '--passphrase-file', at('passphrase')]]) {
      expire();
      const listed = await program.run([
        'restore',
        'latest',
        ...owner(),
        '--cluster',
        'prod',
        '--output',
        at('x.db'),
      ]);
      expect(listed).toMatchObject({ code: 0, stderr: expect.stringContaining('Its copy in') as string });
      rmSync(at('x.db'));
      expect(roots()).toEqual(there);
      expire();
      expect((await program.run(['snapshots', ...key])).code).toBe(0);
    }
    await program.runAndParseJson(['import', at('prod.db'), ...writer(), '--cluster', 'again']);
    expect(roots()).toEqual(there);
    expect((await program.run(['snapshots', ...owner()])).stderr).toBe('');
  });
});

await describeWith(requireMinio(), 'a bucket with an expiration rule', (minio) => {
  let server: MinioServer;
  beforeAll(async () => {
    server = await MinioServer.start(minio);
    await server.makeBucket('bucket');
  });
  afterAll(() => server.stop());

  it('is refused by `init`, and makes `check` fail', async () => {
    const env = { ...server.credentials, AWS_REGION: 'us-east-1' };
    const init = (name: string) =>
      program.run(['init', server.url('bucket', name), '--generate-identity', at(`${name}.key`)], { env });
    expect(await init('first')).toMatchObject({ code: 0 });
    const client = new S3Client({
      endpoint: server.endpoint,
      forcePathStyle: true,
      region: 'us-east-1',
      credentials: {
        accessKeyId: server.credentials.AWS_ACCESS_KEY_ID,
        secretAccessKey: server.credentials.AWS_SECRET_ACCESS_KEY,
      },
    });
    const rule = { ID: 'tidy', Status: 'Enabled' as const, Filter: { Prefix: '' }, Expiration: { Days: 90 } };
    await client.send(
      new PutBucketLifecycleConfigurationCommand({
        Bucket: 'bucket',
        LifecycleConfiguration: { Rules: [rule] },
      }),
    );
    client.destroy();
    const refusal = /"tidy" of the bucket deletes kloset\.json, .*chunks.* after 90 days/;
    expect(await init('second')).toMatchObject({ code: 1, stderr: expect.stringMatching(refusal) as string });
    const checked = await program.run(['check', '--store', server.url('bucket', 'first'), '--json'], { env });
    expect(checked.code).toBe(1);
    expect(JSON.parse(checked.stdout)).toMatchObject({
      sound: false,
      rulesKnown: true,
      problems: [{ problem: 'endangered', message: expect.stringMatching(refusal) as string }],
    });
  });
});
