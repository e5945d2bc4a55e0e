import { reserveFreePorts } from '../free-ports.ts';
import { S3Server } from './s3-server.ts';

/** SeaweedFS with its master, volume server, filer and S3 gateway in one process. */
export class SeaweedfsServer extends S3Server {
  /** Starts the server and waits until it accepts objects. `program` is the result of `requireSeaweedfs`. */
  static async start(program: string): Promise<SeaweedfsServer> {
    const ports = await reserveFreePorts(8);
    const server = new SeaweedfsServer('seaweedfs', ports[0]!);
    const portFlags = ['s3', 'master', 'volume', 'filer'].flatMap((part, index) => [
      `-${part}.port=${ports[2 * index]!}`,
      `-${part}.port.grpc=${ports[2 * index + 1]!}`,
    ]);
    const args = [
      'server',
      '-s3',
      `-dir=${server.folder}`,
      '-ip=127.0.0.1',
      '-ip.bind=127.0.0.1',
      ...portFlags,
    ];
    args.push(
      '-s3.port.iceberg=0',
      '-master.telemetry=false',
      '-master.volumeSizeLimitMB=256',
      '-volume.max=100',
    );
    const env = { ...server.credentials, HOME: server.folder };
    await server.launch(program, args, () => server.isServing(), { env });
    await server.makeBucket('ready');
    await server.waitUntilReadyOrKill(() =>
      server.request('PUT', '/ready/object', Buffer.alloc(100_000)).then(
        () => true,
        () => false,
      ),
    );
    return server;
  }
}
