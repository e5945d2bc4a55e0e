import fs from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import ssh2, { type Attributes, type ServerChannel, type SFTPWrapper } from 'ssh2';
import { formatFingerprint } from '../host-key.ts';

const { STATUS_CODE, flagsToString } = ssh2.utils.sftp;

type Requests = 'OPEN' | 'READ' | 'READDIR' | 'LSTAT' | 'WRITE' | 'CLOSE' | 'RENAME' | 'REMOVE' | 'REALPATH';

export interface FakeSftpServerOptions {
  /** Whether rename replaces an existing target. Default: false. */
  readonly renameOverwrites?: boolean;
  /**
   * The status for a refused rename. SFTPGo answers `denied` if the user may not overwrite. Default:
   * `failure`.
   */
  readonly renameSays?: 'failure' | 'denied';
  /** The only password authentication method to accept. Default: both. */
  readonly asks?: 'password' | 'keyboard-interactive';
  /** The maximum number of connections. */
  readonly connections?: number;
  /** Runs instead of the SFTP subsystem after a successful login. */
  readonly insteadOfSftp?: (channel: ServerChannel) => void;
  /** Custom handlers that replace the normal ones for some requests. */
  readonly hostile?: Partial<
    Record<Requests, (sftp: SFTPWrapper, id: number, handle: Buffer, offset: number, length: number) => void>
  >;
}

const PASSWORD = 'open sesame';

/** A scriptable SFTP server without any extensions, backed by a local folder. */
export class FakeSftpServer {
  readonly folder: string;
  readonly passwordFile: string;
  readonly #server: ssh2.Server;
  readonly #fingerprint: string;
  /** How often each kind of request was made. */
  readonly asked = new Map<string, number>();

  private constructor(folder: string, server: ssh2.Server, fingerprint: string) {
    this.folder = folder;
    this.passwordFile = path.join(folder, 'password');
    this.#server = server;
    this.#fingerprint = fingerprint;
  }

  static async start(options: FakeSftpServerOptions = {}): Promise<FakeSftpServer> {
    const folder = await mkdtemp(path.join(tmpdir(), 'etcd-kloset-odd-server-'));
    fs.mkdirSync(path.join(folder, 'files'));
    const hostKeyPair = generateParsableKeyPair();
    let openConnectionCount = 0;
    const server = new ssh2.Server({ hostKeys: [hostKeyPair.private] }, (client) => {
      // This method is missing from ssh2's type declarations.
      (client as unknown as { setNoDelay(isSet: boolean): void }).setNoDelay(true);
      openConnectionCount += 1;
      client.on('close', () => (openConnectionCount -= 1));
      client.on('error', () => undefined);
      client.on('authentication', (context) => {
        if (openConnectionCount > (options.connections ?? 100)) client.end();
        else if (context.method === 'password' && options.asks !== 'keyboard-interactive')
          acceptOrRejectLogin(context.password === PASSWORD, context);
        else if (context.method === 'keyboard-interactive' && options.asks !== 'password')
          context.prompt('Password: ', ([enteredPassword]) =>
            acceptOrRejectLogin(enteredPassword === PASSWORD, context),
          );
        else context.reject(['password', 'keyboard-interactive']);
      });
      client.on('session', (accept) => {
        const session = accept();
        const { insteadOfSftp: customSubsystemHandler } = options;
        if (customSubsystemHandler === undefined)
          session.on('sftp', (acceptSftp) => serveSftpRequests(acceptSftp(), options, fakeServer.asked));
        else session.on('subsystem', (acceptChannel) => customSubsystemHandler(acceptChannel()));
      });
    });
    const [, publicKey] = hostKeyPair.public.split(' ');
    const fakeServer = new FakeSftpServer(
      folder,
      server,
      formatFingerprint(Buffer.from(publicKey!, 'base64')),
    );
    fs.writeFileSync(fakeServer.passwordFile, `${PASSWORD}\n`);
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    return fakeServer;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  url(passwordFile = this.passwordFile): string {
    const query = `password-file=${encodeURIComponent(passwordFile)}&fingerprint=${encodeURIComponent(this.#fingerprint)}`;
    return `sftp://somebody@127.0.0.1:${this.port}${this.folder}/files?${query}`;
  }

  async stop(): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#server.close(() => resolve());
    });
    await rm(this.folder, { recursive: true, force: true });
  }
}

function acceptOrRejectLogin(isRight: boolean, context: { accept(): void; reject(): void }): void {
  if (isRight) context.accept();
  else context.reject();
}

function serveSftpRequests(
  sftp: SFTPWrapper,
  options: FakeSftpServerOptions,
  requestCounts: Map<string, number>,
): void {
  const openHandles = new Map<number, { fd: number } | { names: string[] | undefined; folder: string }>();
  const registerHandle = (openHandleState: { fd: number } | { names: string[]; folder: string }): Buffer => {
    const handleId = openHandles.size;
    openHandles.set(handleId, openHandleState);
    const handle = Buffer.alloc(4);
    handle.writeUInt32BE(handleId);
    return handle;
  };
  const getFd = (handle: Buffer): number => (openHandles.get(handle.readUInt32BE()) as { fd: number }).fd;

  /** Registers a handler. It answers with an OK status unless `work` returns its own response. */
  const registerRequestHandler = (
    event: string,
    work: (id: number, ...args: never[]) => (() => void) | undefined,
  ): void => {
    sftp.on(event as 'READ', (id: number, ...args: unknown[]) => {
      requestCounts.set(event, (requestCounts.get(event) ?? 0) + 1);
      const overrideHandler = options.hostile?.[event as Requests];
      if (overrideHandler !== undefined) {
        overrideHandler(sftp, id, args[0] as Buffer, args[1] as number, args[2] as number);
        return;
      }
      try {
        const sendResponse = work(id, ...(args as never[]));
        if (sendResponse === undefined) sftp.status(id, STATUS_CODE.OK);
        else sendResponse();
      } catch (error) {
        const { code } = error as NodeJS.ErrnoException;
        if (code === 'ENOENT' || code === 'ENOTDIR') sftp.status(id, STATUS_CODE.NO_SUCH_FILE);
        else sftp.status(id, code === 'EACCES' ? STATUS_CODE.PERMISSION_DENIED : STATUS_CODE.FAILURE);
      }
    });
  };
  registerRequestHandler(
    'REALPATH',
    (id) => () => sftp.name(id, [{ filename: '/', longname: '/', attrs: {} as Attributes }]),
  );
  registerRequestHandler(
    'LSTAT',
    (id, file: string) => () => sftp.attrs(id, toAttributes(fs.lstatSync(file))),
  );
  registerRequestHandler('STAT', (id, file: string) => () => sftp.attrs(id, toAttributes(fs.statSync(file))));
  registerRequestHandler(
    'FSTAT',
    (id, handle: Buffer) => () => sftp.attrs(id, toAttributes(fs.fstatSync(getFd(handle)))),
  );
  registerRequestHandler('FSETSTAT', (_id, handle: Buffer, attrs: Attributes) => {
    fs.fchmodSync(getFd(handle), attrs.mode);
    return undefined;
  });
  registerRequestHandler(
    'OPEN',
    (id, file: string, flags: number) => () =>
      sftp.handle(id, registerHandle({ fd: fs.openSync(file, flagsToString(flags)!) })),
  );
  registerRequestHandler('READ', (id, handle: Buffer, offset: number, length: number) => {
    const bytes = Buffer.alloc(length);
    const bytesRead = fs.readSync(getFd(handle), bytes, 0, length, offset);
    if (bytesRead === 0) return () => sftp.status(id, STATUS_CODE.EOF);
    return () => sftp.data(id, bytes.subarray(0, bytesRead));
  });
  registerRequestHandler('WRITE', (_id, handle: Buffer, offset: number, bytes: Buffer) => {
    fs.writeSync(getFd(handle), bytes, 0, bytes.length, offset);
    return undefined;
  });
  registerRequestHandler('CLOSE', (_id, handle: Buffer) => {
    const openHandleState = openHandles.get(handle.readUInt32BE())!;
    if ('fd' in openHandleState) fs.closeSync(openHandleState.fd);
    return undefined;
  });
  registerRequestHandler(
    'OPENDIR',
    (id, folder: string) => () => sftp.handle(id, registerHandle({ names: fs.readdirSync(folder), folder })),
  );
  registerRequestHandler('READDIR', (id, handle: Buffer) => {
    const openHandleState = openHandles.get(handle.readUInt32BE()) as {
      names: string[] | undefined;
      folder: string;
    };
    const names = openHandleState.names?.splice(0, 100) ?? [];
    if (names.length === 0) return () => sftp.status(id, STATUS_CODE.EOF);
    // Omit the file types, as some servers do.
    return () =>
      sftp.name(
        id,
        names.map((filename) => ({ filename, longname: filename, attrs: {} as Attributes })),
      );
  });
  registerRequestHandler('MKDIR', (_id, folder: string) => {
    fs.mkdirSync(folder);
    return undefined;
  });
  registerRequestHandler('RMDIR', (_id, folder: string) => {
    fs.rmdirSync(folder);
    return undefined;
  });
  registerRequestHandler('REMOVE', (_id, file: string) => {
    fs.unlinkSync(file);
    return undefined;
  });
  registerRequestHandler('RENAME', (_id, from: string, to: string) => {
    if (options.renameOverwrites !== true && fs.existsSync(to)) {
      throw Object.assign(new Error('taken'), options.renameSays === 'denied' ? { code: 'EACCES' } : {});
    }
    fs.renameSync(from, to);
    return undefined;
  });
}

function toAttributes({ mode, size, uid, gid, atimeMs, mtimeMs }: fs.Stats): Attributes {
  return { mode, size, uid, gid, atime: Math.floor(atimeMs / 1000), mtime: Math.floor(mtimeMs / 1000) };
}

/** Retries key generation, because ssh2 occasionally generates a key that it cannot parse. */
function generateParsableKeyPair(): { readonly private: string; readonly public: string } {
  for (;;) {
    const pair = ssh2.utils.generateKeyPairSync('ed25519');
    if (!(ssh2.utils.parseKey(pair.private) instanceof Error)) return pair;
  }
}
