import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { type Certificates } from '../etcd/certificates.ts';
import { reserveFreePorts } from '../free-ports.ts';
import { ServerProcess } from '../server-process.ts';

export interface RedisSentinelsOptions {
  /** The password of the master and the replica. */
  readonly password: string;
  /** Default: the Sentinels need none. */
  readonly sentinelPassword?: string;
  /** Makes all servers accept only TLS. */
  readonly certificates?: Certificates;
}

const MASTER_NAME = 'main';

/** A Redis master, one replica and three Sentinels on 127.0.0.1. */
export class RedisSentinels {
  readonly master = new ServerProcess('redis');
  readonly replica = new ServerProcess('redis');
  readonly sentinels = [1, 2, 3].map(() => new ServerProcess('sentinel'));
  readonly replicaPort: number;
  readonly sentinelPorts: readonly number[];
  /** The URL for `connectRedis`, without the Sentinels' own password. */
  readonly url: string;

  private constructor(replicaPort: number, sentinelPorts: readonly number[], options: RedisSentinelsOptions) {
    this.replicaPort = replicaPort;
    this.sentinelPorts = sentinelPorts;
    const scheme = options.certificates === undefined ? 'redis' : 'rediss';
    const hosts = sentinelPorts.map((port) => `127.0.0.1:${port}`).join();
    this.url = `${scheme}+sentinel://:${options.password}@${hosts}/${MASTER_NAME}`;
  }

  /** Starts all servers, and waits until a failover is possible. `program` is the result of `requireRedis`. */
  static async start(program: string, options: RedisSentinelsOptions): Promise<RedisSentinels> {
    const { password, sentinelPassword, certificates } = options;
    const [masterPort, replicaPort, ...sentinelPorts] = await reserveFreePorts(5);
    const sentinelDeployment = new RedisSentinels(replicaPort!, sentinelPorts, options);
    const writeConfigAndLaunchServer = (
      server: ServerProcess,
      port: number,
      lines: readonly string[],
      readyWhen: RegExp,
    ) => {
      const configPath = path.join(server.folder, 'redis.conf');
      writeFileSync(
        configPath,
        ['bind 127.0.0.1', ...buildListenConfigLines(port, certificates), ...lines].join('\n'),
      );
      const args = sentinelDeployment.sentinels.includes(server) ? [configPath, '--sentinel'] : [configPath];
      return server.launch(program, args, async () => readyWhen.test(await server.readLogTail()));
    };
    const redisConfigLines = [
      `requirepass ${password}`,
      `masterauth ${password}`,
      'appendonly yes',
      'appendfsync no',
    ];
    await writeConfigAndLaunchServer(
      sentinelDeployment.master,
      masterPort!,
      [...redisConfigLines, 'repl-diskless-sync-delay 0'],
      /Ready to accept/,
    );
    await writeConfigAndLaunchServer(
      sentinelDeployment.replica,
      replicaPort!,
      [...redisConfigLines, `replicaof 127.0.0.1 ${masterPort!}`],
      /sync: Finished with success/,
    );
    const sentinelConfigLines = [
      `sentinel monitor ${MASTER_NAME} 127.0.0.1 ${masterPort!} 2`,
      `sentinel auth-pass ${MASTER_NAME} ${password}`,
      `sentinel down-after-milliseconds ${MASTER_NAME} 3000`,
      `sentinel failover-timeout ${MASTER_NAME} 10000`,
      ...(sentinelPassword === undefined ? [] : [`requirepass ${sentinelPassword}`]),
    ];
    const allPeersFoundLogPattern = /^(?=[^]*\+slave )(?:[^]*?\+sentinel ){2}/;
    await Promise.all(
      sentinelDeployment.sentinels.map((each, index) =>
        writeConfigAndLaunchServer(each, sentinelPorts[index]!, sentinelConfigLines, allPeersFoundLogPattern),
      ),
    );
    return sentinelDeployment;
  }

  async stop(): Promise<void> {
    await Promise.all([this.master, this.replica, ...this.sentinels].map((server) => server.stop()));
  }
}

function buildListenConfigLines(port: number, certificates: Certificates | undefined): string[] {
  if (certificates === undefined) return [`port ${port}`];
  const { ca, server: serverCertificate } = certificates;
  return [
    'port 0',
    `tls-port ${port}`,
    `tls-cert-file ${serverCertificate.cert}`,
    `tls-key-file ${serverCertificate.key}`,
    `tls-ca-cert-file ${ca}`,
    'tls-auth-clients no',
    'tls-replication yes',
  ];
}
