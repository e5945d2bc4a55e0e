import { spawnSync } from 'node:child_process';
import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readlinkSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import {
  describeWith,
  EtcdCluster,
  type EtcdTools,
  needs,
  requireEtcd,
  RestoredEtcd,
} from '@etcd-kloset/testing';
import { type SnapshotDocument } from './output/snapshot-json.ts';
import { buildProgram, runProcess, type Program } from './testing/program.ts';
import { copySnapshotFixtures } from './testing/snapshot-files.ts';

interface Restored {
  readonly bumpRevision: number;
  readonly otherMembers: readonly { name: string; command: string }[];
}

await describeWith(requireEtcd(), 'restore --data-dir', (tools: EtcdTools) => {
  let program: Program;
  let folder: string;
  let owner: string[];
  let kubernetes: SnapshotDocument;
  const at = (name: string): string => path.join(folder, name);

  beforeAll(async () => {
    folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-data-dir-'));
    const [built, files] = await Promise.all([buildProgram(), copySnapshotFixtures(folder)]);
    program = built;
    await program.runAndParseJson(['init', at('store'), '--generate-identity', at('me.key')]);
    owner = ['--store', at('store'), '--key-file', at('me.key')];
    await program.runAndParseJson(['import', files.tiny, ...owner, '--cluster', 'plain']);
    kubernetes = await program.runAndParseJson([
      'import',
      files.kubernetes,
      ...owner,
      '--cluster',
      'kubernetes',
    ]);
    rmSync(files.tiny);
    rmSync(files.kubernetes);
  });

  afterAll(() => {
    program.removeTemporaryBuild();
    rmSync(folder, { recursive: true, force: true });
  });

  const restore = (cluster: string, dataDir: string): string[] => [
    ...['restore', 'latest', ...owner, '--cluster', cluster, '--data-dir', dataDir],
    ...['--etcdutl', tools.etcdutl!],
  ];

  /** Returns the temporary files that a restore left next to the store. */
  const leftovers = (): string[] => readdirSync(folder).filter((name) => /restore|partial/.test(name));

  it('creates a directory that etcd starts on, with the revision bumped for Kubernetes and the WAL in --wal-dir', async () => {
    const revisions: bigint[] = [];
    for (const isBumped of [true, false]) {
      const restored = await RestoredEtcd.restoreAndStart(tools, async ({ name, peerUrl, dataDir }) => {
        const usual = path.join(dataDir, 'member', 'wal');
        const log = isBumped ? usual : at('log');
        const result = await program.runAndParseJson<Restored>([
          ...[...restore('kubernetes', dataDir), '--wal-dir', log],
          ...['--name', name, '--initial-cluster', `${name}=${peerUrl}`],
          ...(isBumped ? [] : ['--bump-revision', '0']),
        ]);
        expect(result.bumpRevision).toBe(isBumped ? 1_000_000_000 : 0);
        expect(readdirSync(log)).toEqual([expect.stringMatching(/\.wal$/)]);
        // The test etcd is started without --wal-dir.
        if (!isBumped) symlinkSync(log, usual);
      });
      try {
        revisions.push((await restored.client.range('/registry/')).revision);
      } finally {
        await restored.stop();
      }
    }
    const revision = BigInt(kubernetes.revision);
    expect(revisions).toEqual([revision + 1_000_000_000n, revision]);
    expect(leftovers()).toEqual([]);
  });

  it('prints the Kubernetes requirements before writing, and the next steps afterwards', async () => {
    const ended = await program.run(restore('kubernetes', at('told')));
    expect(ended.code).toBe(0);
    const stderr = ended.stderr;
    expect(stderr).toMatch(/provider aescbc, key key1/);
    expect(stderr).toMatch(
      /goes up by 1,000,000,000 and all earlier revisions are marked compacted, so that/,
    );
    expect(stderr.indexOf('goes up by')).toBeLessThan(stderr.indexOf('is creating the data directory'));
    expect(ended.stdout).toMatch(/Next:[\s\S]*Start etcd[\s\S]*EncryptionConfiguration/);
  });

  it('prints a working command for each other member', async () => {
    const initialCluster = 'm1=http://127.0.0.1:11,m2=http://127.0.0.1:12,m3=http://127.0.0.1:13';
    const { otherMembers } = await program.runAndParseJson<Restored>([
      ...restore('plain', at('m1')),
      ...['--name', 'm1', '--initial-cluster', initialCluster, '--initial-cluster-token', 'a b'],
    ]);
    expect(otherMembers.map(({ name }) => name)).toEqual(['m2', 'm3']);
    const { command } = otherMembers[0]!;
    expect(command).not.toContain('latest');
    rmSync(at('m1'), { recursive: true });
    mkdirSync(at('bin'));
    const launcher = `#!/bin/sh\nexec "${process.execPath}" "${program.folder}/etcd-kloset.js" "$@"\n`;
    writeFileSync(at('bin/etcd-kloset'), launcher, { mode: 0o755 });
    const env = { PATH: `${at('bin')}:/usr/bin:/bin`, ETCD_KLOSET_ETCDUTL: tools.etcdutl! };
    expect(await runProcess('/bin/sh', ['-c', command], { env })).toMatchObject({ code: 0 });
    expect(readdirSync(at('m1'))).toEqual(['member']);
  });

  it('gives a member its recorded name and peer URL, so that another member can join it', async () => {
    const cluster = await EtcdCluster.start();
    try {
      const member = cluster.members[0]!;
      await cluster.etcdctl(['put', 'key', 'value']);
      await program.runAndParseJson([
        'backup',
        ...owner,
        '--cluster',
        'live',
        '--endpoints',
        cluster.endpoints.join(),
      ]);
      await cluster.etcdctl(['snapshot', 'save', at('cron.db')]);
      await member.kill();
      await member.removeData();
      const recorded = { name: member.name, peerUrls: [member.peerUrl] };
      expect(await program.runAndParseJson(restore('live', member.dataDir))).toMatchObject(recorded);
      await member.start();
      await cluster.addLearner();
      const { stdout } = await cluster.etcdctl(['get', 'key', '--consistency=s'], { member: 1 });
      expect(stdout).toContain('value');

      const named = [...restore('live', at('named')), '--name', member.name];
      expect(await program.runAndParseJson(named)).toMatchObject(recorded);
      await program.runAndParseJson(['import', at('cron.db'), ...owner, '--cluster', 'cron']);
      expect((await program.run(restore('cron', at('imported')))).stdout).toMatch(
        new RegExp(
          `member +${member.name}\n +peer URLs +${member.peerUrl}\n[^]*--initial-advertise-peer-urls ${member.peerUrl} `,
        ),
      );
      const tenant = await program.run([...restore('live', at('tenant')), 'key', '--prefix']);
      expect(tenant.stdout).toMatch(/peer URLs +http:\/\/localhost:2380/);
      const unknown = await program.run([...restore('live', at('unknown')), '--name', 'other']);
      expect(unknown.stderr).toMatch(/no member "other"[\s\S]*etcdctl member update/);
    } finally {
      await cluster.stop();
    }
  });

  it('warns before writing about the alarms that will be restored', async () => {
    const cluster = await EtcdCluster.start({ flags: ['--quota-backend-bytes=3000000'] });
    const file = at('alarmed.db');
    try {
      const client = await cluster.createClient();
      // etcd checks the quota only against committed data, so far more than the quota can be written.
      const fill = async (): Promise<void> => {
        for (let i = 0; i < 1000; i++) await client.put(`app/${i}`, 'x'.repeat(100_000));
      };
      await expect(fill()).rejects.toThrow('space exceeded');
      await cluster.etcdctl(['snapshot', 'save', file], { member: 0 });
    } finally {
      await cluster.stop();
    }
    await program.runAndParseJson(['import', file, ...owner, '--cluster', 'alarmed']);
    rmSync(file);
    const ended = await program.run(restore('alarmed', at('alarmed')));
    expect(ended.code).toBe(0);
    expect(ended.stderr).toMatch(
      /warning: the snapshot contains the alarm NOSPACE of member [0-9a-f]+.*alarm disarm/,
    );
    expect(ended.stderr.indexOf('NOSPACE')).toBeLessThan(
      ended.stderr.indexOf('is creating the data directory'),
    );
    expect(ended.stdout).toContain('etcdctl alarm disarm');
  });

  it('warns before writing that the old passwords will be valid again', async () => {
    const cluster = await EtcdCluster.start();
    const file = at('signed-in.db');
    try {
      await cluster.etcdctl(['user', 'add', 'root:secret']);
      await cluster.etcdctl(['user', 'grant-role', 'root', 'root']);
      await cluster.etcdctl(['auth', 'enable']);
      await cluster.etcdctl(['snapshot', 'save', file, '--user', 'root:secret'], { member: 0 });
    } finally {
      await cluster.stop();
    }
    await program.runAndParseJson(['import', file, ...owner, '--cluster', 'signed-in']);
    rmSync(file);
    const ended = await program.run(restore('signed-in', at('signed-in')));
    expect(ended.code).toBe(0);
    expect(ended.stderr).toMatch(
      /warning: authentication is enabled .* passwords are restored[^]*is creating the data directory/,
    );
    expect((await program.run(restore('plain', at('open')))).stderr).not.toContain('authentication');
  });

  it('uses an empty folder and keeps its mode, but refuses a folder with files', async () => {
    mkdirSync(at('empty'));
    chmodSync(at('empty'), 0o750);
    await program.runAndParseJson(restore('plain', at('empty')));
    expect(statSync(at('empty')).mode & 0o777).toBe(0o750);
    mkdirSync(at('mine'));
    writeFileSync(at('mine/file'), 'x');
    const ended = await program.run(restore('plain', at('mine')));
    expect(ended).toMatchObject({ code: 1, stderr: expect.stringContaining('is not empty') as string });
    expect(readdirSync(at('mine'))).toEqual(['file']);
  });

  it('writes to the target of a symlink, and keeps the symlink', async () => {
    mkdirSync(at('behind'));
    symlinkSync('behind', at('link'));
    await program.runAndParseJson(restore('plain', at('link')));
    expect(readlinkSync(at('link'))).toBe('behind');
    expect(readdirSync(at('behind'))).toEqual(['member']);
  });

  const canMount = spawnSync('unshare', ['--mount', 'mount', '-t', 'tmpfs', 'none', tmpdir()]).status === 0;
  needs({ description: 'the permission to mount in a new namespace', isMet: canMount }).it(
    'restores into a mount point in place, and empties it after a failure',
    async () => {
      const spoiled = `#!/bin/sh
if [ "$2" = restore ] && [ "$3" != --help ]; then
  for word; do case "$word" in --data-dir=*) mkdir -p "\${word#*=}/member" && exit 3;; esac; done
fi
exec "${tools.etcdutl!}" "$@"
`;
      writeFileSync(at('spoiled'), spoiled, { mode: 0o755 });
      mkdirSync(at('disk'));
      const words = restore('plain', at('disk')).slice(0, -1);
      const onDisk = (tool: string) => {
        const line = [process.execPath, `${program.folder}/etcd-kloset.js`, ...words, tool]
          .map((word) => `'${word}'`)
          .join(' ');
        const script = `mount -t tmpfs none ${at('disk')} && ${line} >&2; echo $?; ls ${at('disk')}`;
        return runProcess('/usr/bin/unshare', ['--mount', '/bin/sh', '-c', script]);
      };
      expect(await onDisk(tools.etcdutl!)).toMatchObject({ stdout: '0\nmember\n' });
      expect(await onDisk(at('spoiled'))).toMatchObject({ stdout: '1\n' });
    },
  );

  it('explains how to run etcdutl from the etcd image if none is installed', async () => {
    const words = restore('plain', at('none')).slice(0, -2);
    const ended = await program.run(words, { env: { PATH: '/nowhere' } });
    expect(ended).toMatchObject({ code: 1, stdout: '' });
    expect(ended.stderr).toMatch(/no etcdutl on PATH/);
    expect(ended.stderr).toMatch(/crictl images[\s\S]*ctr .* etcdutl snapshot restore/);
  });

  it('leaves nothing behind when the tool fails', async () => {
    writeFileSync(
      at('failing'),
      `#!/bin/sh\n[ "$2" = restore ] && [ "$3" != --help ] && set -- "$@" --frobnicate\nexec "${tools.etcdutl!}" "$@"\n`,
      { mode: 0o755 },
    );
    const words = [...restore('plain', at('failed')).slice(0, -1), at('failing')];
    const ended = await program.run(words);
    expect(ended).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('unknown flag: --frobnicate') as string,
    });
    expect(readdirSync(folder)).not.toContain('failed');
    expect(leftovers()).toEqual([]);
  });

  it('stops when it is interrupted, also while the tool runs, and leaves nothing behind', async () => {
    writeFileSync(
      at('slow'),
      `#!/bin/sh\n[ "$2" = restore ] && [ "$3" != --help ] && exec sleep 60\nexec "${tools.etcdutl!}" "$@"\n`,
      { mode: 0o755 },
    );
    const words = [...restore('plain', at('slow-dir')).slice(0, -1), at('slow')];
    const interrupted = new Set<unknown>();
    for (const [signal, code] of [
      ['SIGINT', 130],
      ['SIGTERM', 143],
      ['SIGHUP', 129],
    ] as const) {
      const ended = await program.run(words, {
        onStderr: (text, child) => {
          if (!text.includes('is creating the data directory') || interrupted.has(child)) return;
          interrupted.add(child);
          child.kill(signal);
        },
      });
      expect(ended).toMatchObject({
        code,
        stdout: '',
        stderr: expect.stringContaining(`interrupted by ${signal}`) as string,
      });
      expect(readdirSync(folder)).not.toContain('slow-dir');
      expect(leftovers()).toEqual([]);
    }
  });

  it('removes the unencrypted data of a killed restore in the next run', async () => {
    const killer = `#!/bin/sh\n[ "$2" = restore ] && [ "$3" != --help ] && exec kill -KILL $PPID\nexec "${tools.etcdutl!}" "$@"\n`;
    writeFileSync(at('killer'), killer, { mode: 0o755 });
    const words = restore('plain', at('after-kill'));
    await program.run([...words.slice(0, -1), at('killer')], { onStart: () => undefined });
    const [leftover] = leftovers();
    // A partial snapshot file has the same ending as the folder.
    const partial = `other.db.partial-${path.basename(leftover!).slice('etcd-kloset-restore-'.length)}`;
    writeFileSync(at(partial), 'rows');
    expect((await program.run(words)).stderr).toContain(
      `${path.basename(leftover!)}, which a killed run had left behind`,
    );
    expect(leftovers()).toEqual([partial]);
    await program.runAndParseJson([
      ...words.slice(0, words.indexOf('--data-dir')),
      '--output',
      at('after-kill.db'),
    ]);
    expect(readdirSync(folder)).not.toContain(partial);
  });
});
