import { mkdtemp, rm } from 'node:fs/promises';
import path from 'node:path';
import { DISK_TMPDIR } from '../disk-tmpdir.ts';
import { reserveFreePorts } from '../free-ports.ts';
import { type Reaper, startReaper } from '../reaper.ts';
import { run } from '../run.ts';
import { type EtcdTools } from '../tools/require-tools.ts';
import { EtcdClient } from './etcd-client.ts';
import { EtcdMember } from './etcd-member.ts';

/** A single-member cluster that was restored from a snapshot file with etcd's own tool. */
export class RestoredEtcd {
  readonly member: EtcdMember;
  readonly client: EtcdClient;
  readonly #folder: string;
  readonly #reaper: Reaper;

  private constructor(member: EtcdMember, client: EtcdClient, folder: string, reaper: Reaper) {
    this.member = member;
    this.client = client;
    this.#folder = folder;
    this.#reaper = reaper;
  }

  /**
   * Restores `file` and starts etcd on the result. Rejects if `etcdutl` or etcd fails.
   * @param flags Flags for the restore, such as `--bump-revision=1000000`.
   */
  static async fromFile(
    tools: EtcdTools,
    file: string,
    flags: readonly string[] = [],
    serverFlags: readonly string[] = [],
  ): Promise<RestoredEtcd> {
    return RestoredEtcd.restoreAndStart(
      tools,
      async ({ name, peerUrl, dataDir }) => {
        const memberFlags = ['--name', name, '--data-dir', dataDir, '--initial-advertise-peer-urls', peerUrl];
        const restoreProgramPath = tools.etcdutl ?? tools.etcdctl;
        await run(
          restoreProgramPath,
          ['snapshot', 'restore', file, ...memberFlags, '--initial-cluster', `${name}=${peerUrl}`, ...flags],
          {
            env: { ...process.env, ETCDCTL_API: '3' },
          },
        );
      },
      serverFlags,
    );
  }

  /** Calls `restore` to create a data directory for the given member, and starts etcd on it. */
  static async restoreAndStart(
    tools: EtcdTools,
    restore: (member: { name: string; peerUrl: string; dataDir: string }) => Promise<void>,
    serverFlags: readonly string[] = [],
  ): Promise<RestoredEtcd> {
    const folder = await mkdtemp(path.join(DISK_TMPDIR, 'etcd-kloset-restored-'));
    const exitCleanup = startReaper(folder);
    try {
      const [clientPort, peerPort, metricsPort] = (await reserveFreePorts(3)) as [number, number, number];
      const member = new EtcdMember({
        name: 'restored',
        program: tools.etcd,
        folder,
        ports: { client: clientPort, peer: peerPort, metrics: metricsPort },
        scheme: 'http',
        flags: ['--unsafe-no-fsync', '--logger=zap', ...serverFlags],
        reaper: exitCleanup,
      });
      await restore(member);
      await member.start();
      const etcdClient = new EtcdClient(member.address);
      return new RestoredEtcd(member, etcdClient, folder, exitCleanup);
    } catch (error) {
      await rm(folder, { recursive: true, force: true });
      exitCleanup.cancelCleanup();
      throw error;
    }
  }

  async stop(): Promise<void> {
    this.client.close();
    await this.member.stop();
    await rm(this.#folder, { recursive: true, force: true });
    this.#reaper.cancelCleanup();
  }
}
