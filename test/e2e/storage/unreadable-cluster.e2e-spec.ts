import path from 'node:path';
import {
  ACCESS_DENIED,
  describeWith,
  HttpFaults,
  MinioServer,
  requireMinio,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { type CommandResult, runCommand } from '../support/command.ts';
import { writeEtcdFile } from '../support/etcd-file.ts';

const folder = temporaryFolder();
const file = (name: string): string => path.join(folder, name);
let fileCount = 0;
const newFile = (): string => file(String(fileCount++));

await describeWith(requireMinio(), 'if the bucket refuses objects of one cluster', (program) => {
  let server: MinioServer;
  let http: HttpFaults;
  let url: string;
  let unluckyFolder = '';

  /** Each command gets an empty cache, which would otherwise hide the refusal. */
  const run = (...words: string[]): Promise<CommandResult> =>
    runCommand(words, {
      ...server.credentials,
      AWS_REGION: 'us-east-1',
      XDG_CACHE_HOME: newFile(),
      ETCD_KLOSET_STORE: url,
      ETCD_KLOSET_KEY_FILE: file('owner.key'),
    });
  const refuse = (pattern: string): void => {
    const refused = new RegExp(pattern.replace('FOLDER', unluckyFolder));
    http.plan = (request) =>
      request.method !== 'PUT' && refused.test(decodeURIComponent(request.url)) ? ACCESS_DENIED : undefined;
  };

  beforeAll(async () => {
    server = await MinioServer.start(program);
    await server.makeBucket('backups', { objectLock: true });
    http = await HttpFaults.start(server.endpoint);
    url = `s3://backups?endpoint=${encodeURIComponent(http.endpoint)}&lock=governance:30d`;
    const env = { ...server.credentials, AWS_REGION: 'us-east-1' };
    expect(await runCommand(['init', url, '--generate-identity', file('owner.key')], env)).toMatchObject({
      code: 0,
    });
    await writeEtcdFile(file('snapshot.db'), [{ revision: 2, key: '/a', value: Buffer.from('b') }]);
    http.plan = (request) => {
      unluckyFolder ||= /clusters\/([0-9a-f]{32})/.exec(decodeURIComponent(request.url))?.[1] ?? '';
      return undefined;
    };
    for (const cluster of ['unlucky', 'other']) {
      expect(await run('import', file('snapshot.db'), '--cluster', cluster)).toMatchObject({ code: 0 });
      expect(await run('policy', 'set', '--keep-last', '5', '--cluster', cluster, '--yes')).toMatchObject({
        code: 0,
      });
    }
  });
  afterAll(async () => {
    await http.close();
    await server.stop();
  });

  const FAULTS = {
    'its configuration': '^[^?]*FOLDER/config/',
    'all its objects': '^[^?]*FOLDER/',
    'its objects and their listing': 'FOLDER/',
  };

  describe.each(Object.entries(FAULTS))('%s,', (_, pattern) => {
    beforeAll(() => refuse(pattern));

    it('status reports a problem of that cluster alone', async () => {
      const { code, stdout } = await run('status', '--json');
      const { problems, clusters } = JSON.parse(stdout) as {
        problems: { code: string; clusters: string[] }[];
        clusters: { cluster: string; health: { status: string } }[];
      };
      expect(code).toBe(1);
      expect(problems).toMatchObject([
        { code: 'store.damaged', clusters: [expect.not.stringMatching('other')] },
      ]);
      expect(clusters.find(({ cluster }) => cluster === 'other')?.health.status).toBe('healthy');
    });

    it('audit reports the other cluster, and fails', async () => {
      expect(await run('audit')).toMatchObject({
        code: 1,
        stdout: expect.stringContaining('other, from') as string,
      });
    });

    it('copy takes the other cluster to a store with the same keys, and fails', async () => {
      const target = newFile();
      expect(await run('init', target, '--copy-keys-from', url)).toMatchObject({ code: 0 });
      expect([1, 5]).toContain((await run('copy', '--from', url, '--to', target)).code);
      expect((await run('snapshots', '--store', target)).stdout).toContain('other');
    });
  });

  describe.each(Object.entries(FAULTS).slice(1))('%s,', (_, pattern) => {
    beforeAll(() => refuse(pattern));

    it('forget applies the rules of the other cluster, and fails', async () => {
      const { code, stdout } = await run('forget', '--json');
      expect(code).toBe(1);
      expect((JSON.parse(stdout) as { clusters: unknown[] }).clusters).toMatchObject([{ cluster: 'other' }]);
    });

    it('prune finishes the other cluster, and fails', async () => {
      const { code, stdout } = await run('prune', '--json');
      const { clusters } = JSON.parse(stdout) as { clusters: { cluster: string; stopped: unknown }[] };
      expect(code).toBe(1);
      expect(clusters.filter(({ stopped }) => stopped === null)).toMatchObject([{ cluster: 'other' }]);
    });

    it('copy takes the other cluster to a store with other keys, and fails', async () => {
      const [target, key] = [newFile(), newFile()];
      expect(await runCommand(['init', target, '--generate-identity', key])).toMatchObject({ code: 0 });
      expect([1, 5]).toContain((await run('copy', '--from', url, '--to', target, '--to-key-file', key)).code);
      expect((await run('snapshots', '--store', target, '--key-file', key)).stdout).toContain('other');
    });

    it('locks extend reaches the other cluster, and fails', async () => {
      const results: string[] = [];
      const { plan } = http;
      http.plan = (request) => {
        if (request.method === 'PUT' && request.url.includes('-locks-')) results.push(request.url);
        return plan(request);
      };
      expect((await run('locks', 'extend')).code).toBe(1);
      http.plan = plan;
      expect(results.filter((each) => !each.includes(unluckyFolder))).not.toEqual([]);
    });

    it('check reads the other cluster, and fails', async () => {
      const { code, stdout } = await run('check', '--json');
      expect([1, 5]).toContain(code);
      expect((JSON.parse(stdout) as { snapshots: number }).snapshots).toBeGreaterThan(0);
    });
  });
});
