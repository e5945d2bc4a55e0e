/*
 * Backs up a kubeadm host through its real API server, kubelet and containerd, with the token of the manual. It prints the
 * time beside that of a direct backup and the API server's memory, and asserts neither.
 */
import { readFileSync, readlinkSync } from 'node:fs';
import path from 'node:path';
import { type EtcdConnection } from '@etcd-kloset/etcd';
import { CommandFailedError, run } from '@etcd-kloset/testing';
import { median } from '../bench/measured-run.ts';
import { fillWithBallast, MEGABYTES } from './support/ballast.ts';
// Only the types: the program starts as soon as it is loaded.
import type { ComparisonOrder, ComparisonRound } from './support/compare-routes-main.ts';
import { type Host } from './support/hosts.ts';
import { useCluster } from './support/test-cluster.ts';
import { readCommands } from './support/workstation.ts';

const ROUNDS = Number(process.env['ETCD_KLOSET_ROUNDS'] ?? 3);
const PROGRAM = path.join(import.meta.dirname, 'support/compare-routes-main.ts');

const formatMegabytes = (bytes: number): string => `${Math.round(bytes / 1e6)} MB`;

describe('a backup through the API server', () => {
  const getCluster = useCluster({ controlPlanes: 1 }, { shared: true });
  let connection: EtcdConnection;

  /** The process of the host's systemd, as this machine numbers it. */
  const readPid = ({ name }: Host): string =>
    readFileSync(path.join(getCluster().hosts.folder, 'hosts', name, 'pid'), 'utf8').split(' ')[0]!;

  async function findApiServerPid(): Promise<number> {
    const readNetwork = (pid: string): string => readlinkSync(`/proc/${pid}/ns/net`);
    const { stdout } = await run('pgrep', ['--exact', 'kube-apiserver']);
    const hostNetwork = readNetwork(readPid(getCluster().controlPlanes[0]!));
    return Number(
      stdout
        .trim()
        .split('\n')
        .find((pid) => readNetwork(pid) === hostNetwork),
    );
  }

  async function compareRoutes(rounds: number): Promise<ComparisonRound[]> {
    const order: ComparisonOrder = {
      connection,
      rounds,
      apiServerPid: await findApiServerPid(),
    };
    const words = ['--target', readPid(getCluster().desk), '--net', process.execPath, PROGRAM];
    // The machine's proxy is not reachable from the hosts' network.
    const env = { ...process.env, NO_PROXY: '*', no_proxy: '*' };
    return JSON.parse(
      (await run('nsenter', words, { input: JSON.stringify(order), env })).stdout,
    ) as ComparisonRound[];
  }

  it('is verified, and is measured beside a direct one', async () => {
    const cluster = getCluster();
    const [host] = cluster.controlPlanes as [Host];
    const readPem = (name: string): Promise<string> => host.sh(`cat /etc/kubernetes/pki/${name}`);
    const [createToken] = readCommands('docs/services/port-forwarding.md', 'Create a token');
    await cluster.desk.sh(createToken!);
    const endpoint = `https://${host.address}:2379`;
    connection = {
      endpoints: [endpoint],
      tls: {
        ca: await readPem('etcd/ca.crt'),
        cert: await readPem('etcd/healthcheck-client.crt'),
        key: await readPem('etcd/healthcheck-client.key'),
      },
      portForward: {
        server: `https://${host.address}:6443`,
        pods: [{ endpoint, namespace: 'kube-system', name: `etcd-${host.name}` }],
        ca: await readPem('ca.crt'),
        token: await cluster.desk.sh('cat token'),
      },
    };
    await fillWithBallast(cluster);

    const rounds = await compareRoutes(ROUNDS);
    expect(rounds).toHaveLength(ROUNDS);
    for (const { direct, forwarded } of rounds) {
      expect([direct.proof, forwarded.proof]).toEqual(['proven', 'proven']);
      expect(forwarded.streamBytes).toBeGreaterThan(0.9 * MEGABYTES * 1e6);
      for (const [route, { ms, memoryBeforeBytes, peakMemoryBytes }] of Object.entries({ direct, forwarded }))
        process.stderr.write(
          `${route.padEnd(9)} ${(ms / 1000).toFixed(1)} s; the API server has ${formatMegabytes(memoryBeforeBytes)} before, and at most ${formatMegabytes(peakMemoryBytes)}\n`,
        );
    }
    const ratio = median(rounds.map(({ direct, forwarded }) => forwarded.ms / direct.ms));
    const growth = Math.max(
      ...rounds.map(({ forwarded }) => forwarded.peakMemoryBytes - forwarded.memoryBeforeBytes),
    );
    process.stderr.write(
      `through the API server / direct: ${ratio.toFixed(2)} (target: at most 2). The API server grows by at most ${formatMegabytes(growth)}.\n`,
    );
  });

  it('names the kubelet if only that is stopped', async () => {
    await getCluster().controlPlanes[0]!.sh('systemctl stop kubelet');
    const error = await compareRoutes(1).catch((failure: unknown) => failure);
    expect(error).toBeInstanceOf(CommandFailedError);
    expect((error as CommandFailedError).stderr).toContain('etcd.kubelet-unreachable');
  });
});
