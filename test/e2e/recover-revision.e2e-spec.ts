import { execFileSync } from 'node:child_process';
import { mkdirSync, rmSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  describeWith,
  needs,
  reserveFreePorts,
  type Reaper,
  requireEtcd,
  startReaper,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { type CommandResult, runUntilOutput, runCommand, runJson } from './support/command.ts';
import { SimulatedHost } from './support/hosts/simulated-host.ts';

const folder = temporaryFolder();
const KEY = '/registry/configmaps/default/a';

await describeWith(requireEtcd(), 'the revision of a Kubernetes cluster', (tools) => {
  let reaper: Reaper;
  let owner: string[];
  let host: SimulatedHost;
  let first: string;
  /** The highest revision that a client has seen so far. */
  let seen = 0n;

  const words = (...more: string[]): string[] => ['recover', ...more, '--yes', '--host-root', host.root];
  const recover = async (...more: string[]): Promise<CommandResult> => {
    const result = await runCommand(words(...more), host.environment);
    expect(result.code === 0 ? '' : result.stderr).toBe('');
    return result;
  };
  const backUp = async (): Promise<string> => {
    const command = ['backup', ...owner, '--cluster', 'prod', '--endpoints', host.endpoint];
    return (await runJson<{ snapshot: string }>(command)).snapshot;
  };
  /** A client that resumes its watch at `seen` must be told to list again, or be given the next write. */
  const expectAboveSeen = async (value: string): Promise<void> => {
    expect(await host.get(KEY)).toBe(value);
    const revision = await host.put('probe', '');
    expect(revision).toBeGreaterThan(seen + 1_000_000n);
    seen = revision;
  };

  beforeAll(async () => {
    reaper = startReaper(folder);
    const [clientPort, peerPort] = await reserveFreePorts(2);
    const member = { name: 'cp1', clientPort: clientPort!, peerPort: peerPort! };
    const root = path.join(folder, 'host');
    mkdirSync(root);
    const flags = ['--election-timeout=500', '--wal-dir=/var/lib/etcd-wal'];
    host = new SimulatedHost('systemd', root, member, `cp1=http://127.0.0.1:${member.peerPort}`, {
      tools,
      reaper,
      flags,
    });
    owner = ['--store', path.join(folder, 'store'), '--key-file', path.join(folder, 'identity.txt')];
    await runJson(['init', owner[1]!, '--generate-identity', owner[3]!]);
    seen = await host.put(KEY, 'backed up');
    first = await backUp();
  });
  afterAll(async () => {
    await host.remove();
    reaper.cancelCleanup();
  });

  it('rises again in a second recovery from the same snapshot', async () => {
    await recover(first, ...owner);
    await expectAboveSeen('backed up');
    await host.put(KEY, 'between the recoveries');
    await recover(first, ...owner);
    await expectAboveSeen('backed up');
  });

  it('rises when a recovery is undone, even if the undo is interrupted at each step', async () => {
    for (let step = 1; await runUntilOutput(`step ${step} of `, words('--undo'), host.environment); step++);
    await expectAboveSeen('between the recoveries');
  });

  // Without a data directory, the recovery gives the new one to the unit's user, who is root.
  needs('root').it('rises when only the journal remembers the highest revision', async () => {
    execFileSync(path.join(host.root, 'bin/systemctl'), ['stop', 'etcd.service']);
    while (host.isRunning) await sleep(50);
    for (const disk of ['etcd', 'etcd-wal'])
      rmSync(path.join(host.root, 'var/lib', disk), { recursive: true });
    const { stderr } = await recover(first, ...owner);
    expect(stderr).toContain('there is no etcd write-ahead log');
    await expectAboveSeen('backed up');
  });

  it('rises in a plain restore when only the store remembers it, unless a lower bump is given', async () => {
    await backUp();
    const restore = ['restore', first, ...owner, '--etcdutl', tools.etcdutl!];
    const at = (name: string): string => path.join(folder, name);
    type Restored = { restoredRevision: number; bumpRevision: number; warnings: string[]; next: string[] };

    const dataDir = await runJson<Restored>([...restore, '--data-dir', at('data')]);
    expect(dataDir.restoredRevision).toBeGreaterThan(Number(seen));
    const plainFile = await runJson<Restored>([...restore, '--output', at('plain.db')]);
    expect(plainFile.next.at(-1)).toContain(`--bump-revision=${dataDir.bumpRevision} `);
    const bumpedFile = await runJson<Restored>([...restore, '--output', at('bumped.db'), '--mark-compacted']);
    expect(bumpedFile.restoredRevision).toBe(dataDir.restoredRevision);

    const low = await runJson<Restored>([
      ...restore,
      '--output',
      at('low.db'),
      '--bump-revision',
      '1000000000',
    ]);
    expect(low.bumpRevision).toBe(1_000_000_000);
    expect(low.warnings).toEqual([expect.stringContaining(`Use --bump-revision ${dataDir.bumpRevision}`)]);
  });

  it('goes backwards with --undo --bump-revision 0, which says what to restart', async () => {
    await recover(first, ...owner);
    const { stdout } = await recover('--undo', '--bump-revision', '0');
    expect(stdout).toMatch(/restart the kubelet, kube-proxy and all controllers/);
    expect(await host.put('probe', '')).toBe(seen + 1n);
  });
});
