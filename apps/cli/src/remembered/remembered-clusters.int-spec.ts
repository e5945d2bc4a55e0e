import { globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describeWith, requireEtcd, temporaryFolder } from '@etcd-kloset/testing';
import { buildProgram, type Program } from '../testing/program.ts';
import { copySnapshotFixtures } from '../testing/snapshot-files.ts';

const folder = temporaryFolder();

await describeWith(requireEtcd(), 'a workstation that remembers clusters', () => {
  let program: Program;
  const ids: Record<string, string> = {};
  const env = { XDG_STATE_HOME: path.join(folder, 'state'), PATH: `${folder}/bin:/usr/bin:/bin` };
  const run = (line: string, cwd = '/', variables = {}): ReturnType<Program['run']> =>
    program.run(line.split(' '), { cwd, env: { ...env, ...variables } });
  const expectResult = async (line: string, code: number, text: string): Promise<void> => {
    const result = await run(line);
    expect([result.code, result.stdout + result.stderr]).toEqual([code, expect.stringContaining(text)]);
  };
  const add = async (store: string, cluster: string, key = `--key-file ${store}.key`): Promise<void> => {
    const line = `clusters add --ssh ${store}1,${store}2 --store ${store} --cluster ${cluster} ${key}`;
    expect(await run(line, folder)).toMatchObject({ code: 0 });
  };
  const listFiles = (): string[] => globSync(`${env.XDG_STATE_HOME}/etcd-kloset/clusters/*`);
  /** Returns the hosts that a command tried to reach. */
  async function listContactedHosts(line: string): Promise<string[]> {
    writeFileSync(`${folder}/hosts`, '');
    await run(line);
    return [...new Set(readFileSync(`${folder}/hosts`, 'utf8').match(/\S+/g))].sort();
  }

  beforeAll(async () => {
    program = await buildProgram();
    mkdirSync(`${folder}/bin`);
    const ssh = `#!/bin/sh\nwhile [ $# -gt 0 ] && [ "$1" != -- ]; do shift; done\necho "$2" >>${folder}/hosts\nexit 255\n`;
    writeFileSync(`${folder}/bin/ssh`, ssh, { mode: 0o755 });
    const { tiny } = await copySnapshotFixtures(folder);
    for (const store of ['a', 'b']) {
      const { stdout } = await run(`init ${store} --generate-identity ${store}.key --json`, folder);
      ids[store] = (JSON.parse(stdout) as { id: string }).id;
      await run(`import ${tiny} --store ${store} --cluster prod --key-file ${store}.key`, folder);
    }
    await run(`import ${tiny} --store b --cluster test --key-file b.key`, folder);
  });
  beforeEach(async () => {
    for (const file of listFiles()) rmSync(file);
    await add('a', 'prod');
  });
  afterAll(() => program.removeTemporaryBuild());

  it('saves absolute paths, and needs no option to read its only cluster', async () => {
    expect(JSON.parse((await run('clusters list --json')).stdout)).toMatchObject([
      { cluster: 'prod', storeId: ids['a'], ssh: ['a1', 'a2'], keyFile: [`${folder}/a.key`] },
    ]);
    await expectResult('snapshots', 0, 'using the remembered cluster prod');
  });

  it('saves neither a key nor a key command', async () => {
    writeFileSync(`${folder}/bin/token-1234`, `#!/bin/sh\ncat ${folder}/a.key\n`, { mode: 0o755 });
    await add('a', 'prod', '--key-command token-1234');
    expect(
      listFiles().map(
        (file) => Object.values(JSON.parse(readFileSync(file, 'utf8')) as object).flat() as unknown,
      ),
    ).toEqual([['prod', expect.stringMatching(/\/a$/), ids['a'], 'a1', 'a2']]);
  });

  it('keeps what setup has recorded about the hosts, unless they change', async () => {
    const [file] = listFiles() as [string];
    const readEntry = (): object => JSON.parse(readFileSync(file, 'utf8')) as object;
    const installation = { atMs: 1, store: '/mnt/backups', memberNames: ['m1', 'm2'] };
    writeFileSync(file, JSON.stringify({ ...readEntry(), installation }));
    await add('a', 'prod');
    expect(readEntry()).toMatchObject({ installation });
    await run('clusters add --ssh a2,a3 --store a --cluster prod --key-file a.key', folder);
    expect(readEntry()).not.toHaveProperty('installation');
  });

  it.each([
    '--cluster prd --key-file b.key',
    '--cluster test --key-file a.key',
    `--cluster test --key-file b.key --store-id ${'0'.repeat(32)}`,
  ])('does not remember a cluster with %s', async (options) => {
    expect((await run(`clusters add --store b ${options}`, folder)).code).toBe(1);
    expect(listFiles()).toHaveLength(1);
  });

  it.each([
    'forget --keep-last 1',
    'prune',
    'repair',
    'policy set --keep-last 1 --yes',
    'restore latest --output /nowhere/x',
  ])('chooses no cluster for %s', (line) => expectResult(line, 2, '--cluster is missing'));

  it('never chooses between clusters', async () => {
    await add('b', 'test');
    await expectResult('snapshots', 2, 'remembers prod and test');
    await expectResult('snapshots --cluster tset', 2, 'remembers no cluster tset');
    await expectResult('recover --cluster tset', 2, 'remembers no cluster tset');
    await expectResult('forget --keep-last 1 --cluster test', 0, `test in file://${folder}/b`);
  });

  it('needs the store id for a name that two stores have', async () => {
    await add('b', 'prod');
    await expectResult('recover --cluster prod --yes', 2, `--store-id ${ids['b']}`);
    expect(await listContactedHosts(`recover --cluster prod --check --store-id ${ids['b']}`)).toEqual([
      'b1',
      'b2',
    ]);
    await expectResult(`clusters remove --cluster prod --store-id ${ids['b']}`, 0, 'no longer');
    await expectResult(`clusters remove --cluster prod --store-id ${ids['b']}`, 2, 'no such cluster');
    expect(listFiles()).toEqual([expect.stringContaining(ids['a']!)]);
  });

  it('prefers a given store, key and hosts', async () => {
    const result = await run('snapshots --cluster prod --key-file b.key', folder, { ETCD_KLOSET_STORE: 'b' });
    expect(result).toMatchObject({ code: 0, stderr: '' });
    expect((await run('snapshots --cluster prod --key-file b.key', folder)).code).toBe(1);
    expect(await listContactedHosts('recover --cluster prod --check --ssh new')).toEqual(['new']);
  });

  it('uses the key and the hosts of the entry at a given address, and of no other', async () => {
    await expectResult(`snapshots --store ${folder}/a`, 0, 'using the remembered cluster prod');
    await expectResult(`snapshots --store ${folder}/b --cluster prod`, 2, 'No key was given');
    await add('b', 'prod');
    expect(await listContactedHosts(`recover --check --store file://${folder}/b --cluster prod`)).toEqual([
      'b1',
      'b2',
    ]);
  });

  it("rehearses only on the named host, and never gives the cluster's hosts to --rejoin", async () => {
    expect(await listContactedHosts('recover --cluster prod --rehearse --ssh spare --yes')).toEqual([
      'spare',
    ]);
    await expectResult('recover --cluster prod --rejoin a2', 2, '--rejoin needs --ssh');
  });

  it.each(['backup', 'follow'])('does not use a remembered cluster for %s', (command) =>
    expectResult(`${command} --cluster prod --endpoints http://127.0.0.1:1`, 2, '--store is missing'),
  );

  it('rejects another store at the remembered address', async () => {
    const [file] = listFiles() as [string];
    writeFileSync(file, readFileSync(file, 'utf8').replaceAll(`${folder}/a`, `${folder}/b`));
    await expectResult('snapshots', 1, `is ${ids['b']}, not ${ids['a']}`);
  });

  it('names a damaged file, and still works with --store', async () => {
    const [file] = listFiles() as [string];
    writeFileSync(file, '{}');
    await expectResult('snapshots', 2, `${file} cannot be read`);
    await expectResult(`snapshots --store ${folder}/a --key-file ${folder}/a.key`, 0, 'prod');
  });
});
