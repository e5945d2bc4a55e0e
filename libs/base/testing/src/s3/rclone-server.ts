import { mkdir } from 'node:fs/promises';
import path from 'node:path';
import { reserveFreePorts } from '../free-ports.ts';
import { S3Server } from './s3-server.ts';

/** `rclone serve s3` on a folder. It has neither versioning nor Object Lock. */
export class RcloneServer extends S3Server {
  /** Starts the server and waits until it responds. `program` is the result of `requireRclone`. */
  static async start(program: string): Promise<RcloneServer> {
    const port = (await reserveFreePorts(1))[0]!;
    const server = new RcloneServer('rclone', port);
    const bucketsFolder = path.join(server.folder, 'buckets');
    await mkdir(bucketsFolder);
    const accessKeyAndSecret = `${server.credentials.AWS_ACCESS_KEY_ID},${server.credentials.AWS_SECRET_ACCESS_KEY}`;
    const args = [
      'serve',
      's3',
      `--addr=127.0.0.1:${port}`,
      `--auth-key=${accessKeyAndSecret}`,
      bucketsFolder,
    ];
    await server.launch(program, args, () => server.isServing(), { env: { HOME: server.folder } });
    return server;
  }
}
