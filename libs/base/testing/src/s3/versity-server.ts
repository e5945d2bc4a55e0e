import { mkdir } from 'node:fs/promises';
import path from 'node:path';
import { reserveFreePorts } from '../free-ports.ts';
import { run } from '../run.ts';
import { type S3Keys, S3Server } from './s3-server.ts';

/**
 * Runs versitygw, an S3 server that stores objects in a folder, on 127.0.0.1. It supports versioning, Object
 * Lock and bucket policies, and enforces signatures, checksums and permissions.
 */
export class VersityServer extends S3Server {
  readonly #program: string;

  private constructor(program: string, port: number) {
    super('versity', port);
    this.#program = program;
  }

  /** Starts the server and waits until it responds. `program` is the result of `requireVersitygw`. */
  static async start(program: string): Promise<VersityServer> {
    const port = (await reserveFreePorts(1))[0]!;
    const server = new VersityServer(program, port);
    const [usersFolder, objectsFolder, versionsFolder] = ['users', 'objects', 'versions'].map((name) =>
      path.join(server.folder, name),
    );
    for (const folder of [usersFolder!, objectsFolder!, versionsFolder!]) await mkdir(folder);
    await server.launch(
      program,
      [
        ...['--port', `127.0.0.1:${port}`, '--health', '/health', '--quiet', '--iam-dir', usersFolder!],
        ...['--access', server.credentials.AWS_ACCESS_KEY_ID],
        ...['--secret', server.credentials.AWS_SECRET_ACCESS_KEY],
        // Object metadata stays in extended attributes, because sidecar files would outlive deleted objects.
        ...['posix', '--versioning-dir', versionsFolder!, objectsFolder!],
      ],
      `${server.endpoint}/health`,
    );
    return server;
  }

  /**
   * Adds a user who has no permissions until a bucket policy grants some, and returns the environment
   * variables for that user.
   */
  async addUser(name: string): Promise<S3Keys> {
    const secret = `${name}-secret`;
    await this.#runAdminCommand(['create-user', '--access', name, '--secret', secret, '--role', 'user']);
    return { AWS_ACCESS_KEY_ID: name, AWS_SECRET_ACCESS_KEY: secret };
  }

  async #runAdminCommand(args: readonly string[]): Promise<void> {
    const { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secret } = this.credentials;
    const adminArgs = ['admin', '--endpoint-url', this.endpoint, '--access', accessKeyId, '--secret', secret];
    await run(this.#program, [...adminArgs, ...args]);
  }
}
