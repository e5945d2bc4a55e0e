import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { type AddressInfo } from 'node:net';
import path from 'node:path';
import { createServer as createTlsServer } from 'node:tls';
import { type EtcdAccess, type FillVolumeTask, type RestoreTask } from '@etcd-kloset/kubernetes';
import { describeWith, EtcdCluster, makeCertificates, requireEtcd, ROOT } from '@etcd-kloset/testing';
import { buildProgram, type Program } from './testing/program.ts';

await describeWith(requireEtcd(), 'restore-job', (tools) => {
  let program: Program;
  /** It is backed up once. The tests of `replace-prefix` then change its keys. */
  let shared: EtcdCluster;
  let api: Server;
  let snapshot: Buffer;
  /** Further snapshot files, by their tickets. */
  const files = new Map<string, Buffer>();
  const at = (name: string): string => path.join(shared.folder, name);
  const read = async (cluster = shared): Promise<string[]> =>
    (await cluster.etcdctl(['get', '--prefix', '/'])).stdout.trim().split('\n');

  beforeAll(async () => {
    [program, shared] = await Promise.all([buildProgram(), EtcdCluster.start()]);
    for (const key of ['/a/changed', '/a/deleted', '/a0', '/b/other'])
      await shared.etcdctl(['put', key, 'old']);
    const lease = (await shared.etcdctl(['lease', 'grant', '7200'])).stdout.split(' ')[1]!;
    await shared.etcdctl(['put', '/a/leased', 'old', `--lease=${lease}`]);
    await shared.etcdctl(['snapshot', 'save', at('saved.db')]);
    await shared.etcdctl(['lease', 'revoke', lease]);
    snapshot = readFileSync(at('saved.db'));
    // The ticket selects the response.
    api = createServer(({ headers }, response) => {
      const ticket = String(headers['x-kloset-ticket']);
      if (files.has(ticket)) return void response.end(files.get(ticket));
      if (ticket === 'whole') return void response.end(snapshot);
      if (ticket === 'short') return void response.end(snapshot.subarray(0, -32));
      if (ticket === 'corrupt')
        return void response.end(snapshot.toString('latin1').replaceAll('old', 'bad'), 'latin1');
      const problem = {
        type: 'about:blank',
        title: 'Refused',
        status: 404,
        code: ticket,
        detail: `It is ${ticket}.`,
      };
      response.writeHead(404, { 'content-type': 'application/problem+json' }).end(JSON.stringify(problem));
    }).listen(0, '127.0.0.1');
    await once(api, 'listening');
  });
  afterAll(async () => {
    api.closeAllConnections();
    api.close();
    program.removeTemporaryBuild();
    await shared.stop();
  });

  function describeSource(ticket: string): FillVolumeTask['source'] {
    writeFileSync(at(ticket), `${ticket}\n`);
    const apiUrl = `http://127.0.0.1:${(api.address() as AddressInfo).port}`;
    return { apiUrl, ticketFile: at(ticket), scratchFolder: shared.folder };
  }

  /** Returns the sentence for the run's status: the result, or the error of a failed Job. */
  async function runJob(task: RestoreTask): Promise<string> {
    const env = { PATH: `${path.dirname(tools.etcdutl!)}:/usr/bin:/bin` };
    const json = JSON.stringify({ ...task, resultFile: at('result') });
    const { code, stderr } = await program.run(['restore-job', json], { env });
    return code === 0 ? readFileSync(at('result'), 'utf8') : `FAILED ${stderr}`;
  }

  const fill = (
    change: Partial<FillVolumeTask> & { readonly dataDir: string },
    ticket = 'whole',
  ): Promise<string> =>
    runJob({
      task: 'fill-volume',
      source: describeSource(ticket),
      etcd: { endpoints: shared.endpoints },
      name: 'one',
      initialCluster: 'one=http://127.0.0.1:2380',
      initialClusterToken: 'restore-1',
      bumpRevision: 1e9,
      shareFiles: false,
      ...change,
    });

  describe('fill-volume', () => {
    it('fills the root of a new volume, and refuses to do so again', async () => {
      const dataDir = at('volume');
      mkdirSync(path.join(dataDir, 'lost+found'), { recursive: true });
      expect(await fill({ dataDir })).toContain('created the data directory of one');
      const database = path.join(dataDir, 'member/snap/db');
      const { ino, mode } = statSync(database);
      expect(mode & 0o077).toBe(0);
      expect(await fill({ dataDir })).toMatch(/^FAILED .*is not empty/s);
      expect(statSync(database).ino).toBe(ino);
    });

    it('downloads over TLS with the CA that the task names, and refuses an http:// address outside loopback', async () => {
      const { ca: caFile, server } = await makeCertificates(at('certificates'));
      const certificate = { cert: readFileSync(server.cert), key: readFileSync(server.key) };
      const tlsApi = createTlsServer(certificate, (socket) => api.emit('connection', socket));
      await once(tlsApi.listen(0, '127.0.0.1'), 'listening');
      const fillFrom = (apiUrl: string): Promise<string> =>
        fill({ dataDir: at('tls'), source: { ...describeSource('whole'), apiUrl, caFile } });
      try {
        expect(await fillFrom('http://api.invalid')).toMatch(/^FAILED .*does not use TLS/s);
        expect(await fillFrom(`https://127.0.0.1:${(tlsApi.address() as AddressInfo).port}`)).toContain(
          'created',
        );
      } finally {
        tlsApi.close();
      }
    });

    it.each(['short', 'corrupt'])('writes no data directory from a %s download', async (ticket) => {
      expect(await fill({ dataDir: at('refused') }, ticket)).toMatch(/^FAILED /);
      expect(existsSync(at('refused/member'))).toBe(false);
    });

    it('shares the files with the group of an unknown etcd user and with no other user, also in the second attempt of a Job', async () => {
      const task = { dataDir: at('shared/data'), shareFiles: true };
      expect(await fill(task, 'snapshot.not-found')).toMatch(/^FAILED .*It is snapshot\.not-found/s);
      expect(await fill(task)).toContain('created');
      const modes = ['', 'data', 'data/member/wal', 'data/member/snap/db'].map(
        (name) => statSync(at(`shared/${name}`)).mode & 0o777,
      );
      expect(modes).toEqual([0o770, 0o770, 0o770, 0o660]);
    });
  });

  describe('fill-volume for an etcd with authentication', () => {
    const NEW = { name: 'root', password: 'the-new-password' };
    let live: EtcdCluster;
    let attempts = 0;
    const access = ({ name, password }: typeof NEW, endpoints = live.endpoints): EtcdAccess => {
      writeFileSync(at(password), password, { mode: 0o600 });
      return { endpoints, auth: { user: name, passwordFile: at(password) } };
    };
    const fillFrom = (ticket: string, etcd: EtcdAccess, users: FillVolumeTask['users']): Promise<string> =>
      fill({ dataDir: at(`auth-${attempts++}`), etcd, users }, ticket);

    beforeAll(async () => {
      live = await EtcdCluster.start({ auth: true });
      await live.etcdctl(['snapshot', 'save', at('old-password.db')]);
      await live.etcdctl(['user', 'passwd', 'root', '--interactive=false'], { input: NEW.password });
      await live.etcdctl(['snapshot', 'save', at('new-password.db')], { user: NEW });
      for (const name of ['old-password', 'new-password']) files.set(name, readFileSync(at(`${name}.db`)));
    });
    afterAll(() => live.stop());

    it('turns authentication off only if the task says so', async () => {
      expect(await fillFrom('whole', access(NEW), 'snapshot')).toMatch(/^FAILED .*authentication off/s);
      // An etcd that rejects the password has authentication enabled too.
      expect(await fillFrom('whole', access(ROOT), 'current')).toMatch(/^FAILED .*authentication off/s);
      expect(await fillFrom('whole', access(NEW), 'none')).toContain('created');
    });

    it('needs the password of the restored database, and not that of the live cluster', async () => {
      expect(await fillFrom('old-password', access(NEW), 'snapshot')).toMatch(/^FAILED .*another password/s);
      expect(await fillFrom('old-password', access(ROOT), 'snapshot')).toContain('created');
    });

    it('checks the credentials while etcd is down', async () => {
      const endpoints = [`http://127.0.0.1:${(api.address() as AddressInfo).port}`];
      const reader = { name: 'reader', password: 'any' };
      expect(await fillFrom('new-password', access(reader, endpoints), 'current')).toMatch(
        /^FAILED .*role root/s,
      );
      expect(await fillFrom('new-password', access(NEW, endpoints), 'current')).toContain('created');
    });

    it('keeps the current users only if the database has all of them', async () => {
      expect(await fillFrom('new-password', access(NEW), 'current')).toContain('created');
      await live.etcdctl(['user', 'add', 'tenant', '--no-password'], { user: NEW });
      expect(await fillFrom('new-password', access(NEW), 'current')).toMatch(/^FAILED .*have changed/s);
    });

    it('is not verified again and again with a password that etcd rejects', async () => {
      const identity = { initialCluster: 'one=http://127.0.0.1:2380', initialClusterToken: 'restore-1' };
      const task = {
        task: 'verify-cluster',
        etcd: access(ROOT),
        timeoutSeconds: 86_400,
        ...identity,
      } as const;
      expect(await runJob(task)).toMatch(/^FAILED .*rejected the user name or password.*into\.auth/s);
    });
  });

  describe('verify-cluster', () => {
    let cluster: EtcdCluster;
    let etcd: EtcdAccess;
    let identity: Pick<FillVolumeTask, 'initialCluster' | 'initialClusterToken'>;
    const verify = (timeoutSeconds: number, change = {}): Promise<string> =>
      runJob({ task: 'verify-cluster', etcd, ...identity, timeoutSeconds, ...change });

    beforeAll(async () => {
      cluster = await EtcdCluster.start({ members: 3 });
      etcd = { endpoints: cluster.endpoints };
      const initialCluster = cluster.members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',');
      identity = { initialCluster, initialClusterToken: 'restore-1' };
    });
    afterAll(() => cluster.stop());

    it('fails if the members still have their old data', async () => {
      expect(await verify(600)).toMatch(/^FAILED .*cluster id \w+ instead of/s);
    });

    it('passes after all members have started on filled volumes, at a bumped revision', async () => {
      for (const member of cluster.members) {
        await member.kill();
        await member.removeData();
        expect(await fill({ ...identity, name: member.name, dataDir: member.dataDir })).toContain('created');
      }
      await Promise.all(cluster.members.map((member) => member.start({ until: 'launched' })));
      expect(await verify(600)).toMatch(/^3 members in cluster \w+, with HashKV \d+ at revision 1000000006$/);
      expect(await read(cluster)).toContain('/a/leased');
    });

    it('fails if a member is missing, or belongs to another cluster', async () => {
      const member = cluster.members[((await cluster.waitForLeaderIndex())! + 1) % 3]!;
      await member.kill();
      expect(await verify(0)).toMatch(/^FAILED .*cannot be verified/s);
      await member.removeData();
      await fill({
        name: member.name,
        initialCluster: `${member.name}=${member.peerUrl}`,
        dataDir: member.dataDir,
      });
      await member.start();
      expect(await verify(0)).toMatch(/^FAILED .*cannot be verified/s);
      // The Job also reaches a member that is not among its endpoints.
      const endpoints = cluster.endpoints.filter((endpoint) => endpoint !== member.endpoint);
      expect(await verify(0, { etcd: { endpoints } })).toMatch(/^FAILED .*cannot be verified/s);
    });
  });

  describe('replace-prefix', () => {
    const replace = (mode: 'check' | 'write' | 'undo', ticket = 'whole'): Promise<string> =>
      runJob({
        task: 'replace-prefix',
        source: describeSource(ticket),
        etcd: { endpoints: shared.endpoints },
        prefix: '/a/',
        mode,
      });
    const NEIGHBOURS = ['/a0', 'new', '/b/other', 'new'];
    let before: string[];

    beforeAll(async () => {
      for (const key of ['/a/changed', '/a/added', '/a0', '/b/other'])
        await shared.etcdctl(['put', key, 'new']);
      await shared.etcdctl(['del', '/a/deleted']);
      before = await read();
    });

    it('only counts the differences in the mode check', async () => {
      expect(await replace('check')).toBe('2 keys to create, 1 to overwrite, 1 to delete');
      expect(await read()).toEqual(before);
    });

    it.each([
      ['write', 'corrupt'],
      ['write', 'short'],
      ['write', 'look.no-such-key'],
      ['undo', 'snapshot.not-found'],
    ] as const)('writes nothing in the mode %s if the download is %s', async (mode, ticket) => {
      expect(await replace(mode, ticket)).toMatch(/^FAILED /);
      expect(await read()).toEqual(before);
    });

    it('restores the keys of the prefix with their leases, and can be repeated', async () => {
      expect(await replace('write')).toMatch(/^2 keys created, 1 overwritten, 1 deleted;/);
      expect(await read()).toEqual([
        ...['/a/changed', 'old', '/a/deleted', 'old', '/a/leased', 'old'],
        ...NEIGHBOURS,
      ]);
      const lease = (await shared.etcdctl(['lease', 'list'])).stdout.split('\n')[1]!;
      expect((await shared.etcdctl(['lease', 'timetolive', '--keys', lease])).stdout).toMatch(
        /TTL\(7200s\).*\[\/a\/leased\]/,
      );
      expect(await replace('write')).toMatch(/^0 keys created, 0 overwritten, 0 deleted;/);
    });

    it('deletes all keys of the prefix to undo a restore into an empty tenant', async () => {
      expect(await replace('undo', 'look.no-such-key')).toMatch(/^0 keys created, 0 overwritten, 3 deleted;/);
      expect(await read()).toEqual(NEIGHBOURS);
    });
  });

  it('refuses a task of a newer version', async () => {
    const { code, stderr } = await program.run(['restore-job', '{"task":"defragment"}']);
    expect([code, stderr]).toEqual([2, expect.stringContaining('not a task that this version knows')]);
  });
});
