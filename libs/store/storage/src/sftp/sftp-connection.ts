import { Socket } from 'node:net';
import { getHeapStatistics } from 'node:v8';
import { type SFTPWrapper } from 'ssh2';
import SftpClient from 'ssh2-sftp-client';
import { StorageError } from '../storage-error.ts';
import { createHostKeyCheck } from './host-key.ts';
import { type SftpAddress } from './sftp-address.ts';
import { listAuthMethods } from './auth-methods.ts';
import { systemError } from '../local/system-error.ts';

/**
 * An idle connection is dropped after this many unanswered keep-alives. The number is high because
 * keep-alives queue behind uploads, which can take minutes on a slow link. A busy connection is limited by
 * `silenceMs` instead.
 */
const KEEP_ALIVES = 30;

/** The error codes of ssh2-sftp-client for an operation that got no answer from the server. */
const LOST_CONNECTION: readonly unknown[] = ['ERR_GENERIC_CLIENT', 'ERR_NOT_CONNECTED'];

export interface SftpLimits {
  /** The total timeout for connecting, authenticating and starting SFTP. */
  readonly connectMs: number;
  /** The interval between SSH keep-alives. */
  readonly keepAliveMs: number;
  /**
   * The connection is dropped if no pending request is answered for this long. The timer covers all requests
   * together, so many large requests on a slow link do not trigger it.
   */
  readonly silenceMs: number;
  /** How long to wait for the server to close its side before the socket is destroyed. */
  readonly closeMs: number;
  /** The maximum number of names in one folder, so that an endless listing cannot exhaust memory. */
  readonly maxNames: number;
}

/** The heap budget per listed name. A name with its attributes takes about half of this. */
const HEAP_BYTES_PER_NAME = 1500;

export const DEFAULT_LIMITS: SftpLimits = {
  connectMs: 20_000,
  keepAliveMs: 10_000,
  silenceMs: 120_000,
  closeMs: 3_000,
  // Allow far more names than a store has in one folder, but no more than fit into this process's heap.
  maxNames: Math.min(2_000_000, Math.floor(getHeapStatistics().heap_size_limit / HEAP_BYTES_PER_NAME)),
};

/** One SSH connection with its SFTP channel. */
export interface SftpConnection {
  readonly isOpen: boolean;
  /** The number of pending requests. */
  readonly busy: number;
  /**
   * Runs one operation of ssh2-sftp-client.
   *
   * @throws a system-like error, `ECONNRESET` or `ETIMEDOUT`, when the connection is lost
   */
  run<T>(syscallName: string, operation: (client: SftpClient) => Promise<T>): Promise<T>;
  /** Like `run`, on the underlying SFTP handle. Use it only for what ssh2-sftp-client lacks (decision 16). */
  request<T>(
    syscallName: string,
    work: (sftp: SFTPWrapper, done: (error: Error | null | undefined, result?: T) => void) => void,
  ): Promise<T>;
  close(): void;
}

/** @throws StorageError `storage.host-key`, `storage.bad-credentials`, `storage.unreachable` */
export async function connectSftp(
  address: SftpAddress,
  limits: SftpLimits = DEFAULT_LIMITS,
): Promise<SftpConnection> {
  // Without callbacks of our own, the library logs connection events to the console.
  const client = new SftpClient('etcd-kloset', {});
  // Remove the listener limit, because the library adds listeners for each running operation and Node warns about more than ten.
  client.client.setMaxListeners(0);
  // Create the socket here so that it can always be destroyed. The library does not destroy a socket that it
  // has ended.
  const socket = new Socket();
  const pendingRequestRejecters = new Set<(error: Error) => void>();
  let isOpen = true;
  let silenceTimer: NodeJS.Timeout | undefined;

  const markConnectionLost = (code: string): void => {
    isOpen = false;
    clearTimeout(silenceTimer);
    socket.destroy();
    for (const rejectPendingRequest of [...pendingRequestRejecters])
      rejectPendingRequest(systemError(code, 'sftp'));
  };
  /** Restarts the silence timer, on the first pending request and after each response. */
  const restartSilenceTimer = (): void => {
    clearTimeout(silenceTimer);
    silenceTimer =
      pendingRequestRejecters.size === 0
        ? undefined
        : setTimeout(() => markConnectionLost('ETIMEDOUT'), limits.silenceMs);
  };

  const sftp = await logInAndOpenSftpChannel(client, socket, address, limits, markConnectionLost);

  function sendTrackedRequest<T>(
    syscallName: string,
    work: (sftp: SFTPWrapper, done: (error: Error | null | undefined, result?: T) => void) => void,
  ): Promise<T> {
    if (!isOpen) return Promise.reject(systemError('ECONNRESET', syscallName));
    return new Promise<T>((resolve, reject) => {
      const rejectRequest = (error: Error): void => {
        pendingRequestRejecters.delete(rejectRequest);
        reject(error);
      };
      pendingRequestRejecters.add(rejectRequest);
      if (pendingRequestRejecters.size === 1) restartSilenceTimer();
      try {
        work(sftp, (error, result) => {
          pendingRequestRejecters.delete(rejectRequest);
          if (isOpen) restartSilenceTimer();
          if (error) reject(error);
          else resolve(result as T);
        });
      } catch (error) {
        // ssh2 throws synchronously if the channel has just closed.
        rejectRequest(isOpen ? (error as Error) : systemError('ECONNRESET', syscallName));
      }
    });
  }

  return {
    get isOpen() {
      return isOpen;
    },
    get busy() {
      return pendingRequestRejecters.size;
    },
    request: sendTrackedRequest,
    run: (syscallName, operation) =>
      sendTrackedRequest(syscallName, (_sftp, done) => {
        operation(client).then(
          (result) => done(undefined, result),
          (error: unknown) => {
            const failure = error as Error & { code?: unknown };
            done(
              LOST_CONNECTION.includes(failure.code)
                ? systemError('ECONNRESET', syscallName, error)
                : failure,
            );
          },
        );
      }),
    close() {
      // The connection is being discarded, so a failure to close it cleanly changes nothing.
      client.end().catch(() => undefined);
      // Destroy the socket if the server does not close it in time, because an open socket would keep the process alive.
      socket.setTimeout(limits.closeMs, () => socket.destroy());
    },
  };
}

/**
 * Authenticates and opens the SFTP channel. Afterwards `onConnectionLost` is called if the connection or the channel
 * closes.
 */
async function logInAndOpenSftpChannel(
  client: SftpClient,
  socket: Socket,
  address: SftpAddress,
  limits: SftpLimits,
  onConnectionLost: (code: string) => void,
): Promise<SFTPWrapper> {
  const hostKeyCheck = await createHostKeyCheck(address);
  const authMethods = await listAuthMethods(address);
  let hostKeyError: StorageError | undefined;
  let agentError: Error | undefined;
  let connectTimer: NodeJS.Timeout | undefined;
  return new Promise<SFTPWrapper>((resolve, reject) => {
    const failConnection = (failure: ConnectFailure): void => {
      onConnectionLost('ECONNRESET');
      reject(hostKeyError ?? toConnectError(failure, address, agentError));
    };
    // Use a separate timer, because the library's timeout ends after authentication although SFTP may still never start.
    connectTimer = setTimeout(() => failConnection(systemError('ETIMEDOUT', 'connect')), limits.connectMs);
    socket.connect({ host: address.host, port: address.port });
    const connectPromise = client.connect({
      sock: socket,
      username: address.user,
      authHandler: authMethods,
      readyTimeout: 0,
      keepaliveInterval: limits.keepAliveMs,
      keepaliveCountMax: KEEP_ALIVES,
      ...(hostKeyCheck.algorithms && { algorithms: { serverHostKey: hostKeyCheck.algorithms as never } }),
      hostVerifier: (key: Buffer) => {
        hostKeyError = hostKeyCheck.findHostKeyError(key);
        return hostKeyError === undefined;
      },
    });
    const sshClient = client.client;
    // Replace the error listener of ssh2-sftp-client. That listener gives up when the SSH agent fails, although ssh2
    // goes on to the next sign-in method.
    // It also drops the `level` that tells a refused sign-in from a network failure.
    sshClient.removeAllListeners('error').on('error', (error: ConnectFailure) => {
      if (error.level === 'agent') agentError = error;
      else failConnection(error);
    });
    for (const event of ['end', 'close'])
      client.on(event, () => failConnection(new Error('the connection was closed')));
    let isSignedIn = false;
    sshClient.on('ready', () => (isSignedIn = true));
    // Disable Nagle's algorithm, which would delay each small request by 40 ms.
    sshClient.setNoDelay(true);
    connectPromise.then(
      (channel) => {
        channel.on('close', () => onConnectionLost('ECONNRESET'));
        // The channel emits an error for malformed packets.
        channel.on('error', () => onConnectionLost('EPROTO'));
        resolve(channel);
      },
      (error: unknown) => {
        onConnectionLost('ECONNRESET');
        reject(isSignedIn ? noSftpError(address, error as Error) : (error as Error));
      },
    );
  })
    .catch((error: unknown) => {
      // The library may also reject its options immediately, while the socket is still connecting.
      socket.destroy();
      throw error;
    })
    .finally(() => clearTimeout(connectTimer));
}

/** The error that ssh2 emits for a failed connection attempt. */
type ConnectFailure = Error & { readonly level?: string; readonly code?: string };

/** @param agentError the error from the SSH agent, if it failed */
function toConnectError(
  error: ConnectFailure,
  address: SftpAddress,
  agentError: Error | undefined,
): StorageError {
  const hostAndPort = `${address.host}:${address.port}`;
  const triedTooManyKeys = /too many authentication/i.test(error.message);
  if (error.level === 'client-authentication' || triedTooManyKeys) {
    return new StorageError(
      'storage.bad-credentials',
      `The server ${hostAndPort} rejected the login of ${address.user}: ${describeLoginFailure(address, triedTooManyKeys, agentError)}.`,
      {
        advice: triedTooManyKeys
          ? 'Select the right key with ?identity=FILE.'
          : "Check the user name, and that the public key is in that user's authorized_keys.",
        cause: error,
      },
    );
  }
  const isHandshakeFailure = error.level === 'handshake' || /no matching|host key/i.test(error.message);
  return new StorageError(
    'storage.unreachable',
    `Could not connect to the server ${hostAndPort}: ${describeConnectFailure(error)}.`,
    {
      advice: isHandshakeFailure
        ? 'Its algorithms may be too old, or its host key types may differ from those in known_hosts.'
        : 'Check host and port, and whether an SSH server runs there.',
      retryable: !isHandshakeFailure,
      cause: error,
    },
  );

  function describeConnectFailure({ code, message }: ConnectFailure): string {
    if (isHandshakeFailure) return `the SSH handshake found no common algorithm (${message})`;
    if (code === 'ENOTFOUND' || code === 'EAI_AGAIN') return 'its host name was not found';
    if (code === 'ECONNREFUSED') return 'it refuses connections';
    if (code === 'ETIMEDOUT') return 'it did not answer in time';
    return 'it is unreachable or closed the connection';
  }
}

function describeLoginFailure(
  address: SftpAddress,
  triedTooManyKeys: boolean,
  agentError: Error | undefined,
): string {
  if (triedTooManyKeys) return 'too many keys were tried';
  if (address.passwordFile !== undefined) return `it does not accept the password in ${address.passwordFile}`;
  const rejectedKeysText =
    address.identityFiles.length === 0
      ? "it accepts none of the agent's keys or the default keys"
      : `it does not accept the key in ${address.identityFiles.join(' or ')}`;
  return agentError === undefined
    ? rejectedKeysText
    : `${rejectedKeysText} (and the agent: ${agentError.message})`;
}

/** @param cause the error that prevented SFTP from starting after a successful login */
function noSftpError({ host, port }: SftpAddress, cause: Error): StorageError {
  // A signal means that the subsystem was killed, as in a shutdown. A missing subsystem is refused or exits
  // by itself.
  const wasSessionInterrupted = /received (signal|unexpected)/i.test(cause.message);
  const problem = wasSessionInterrupted ? 'closed the SFTP session before it started' : 'offers no SFTP';
  return new StorageError('storage.unreachable', `The server ${host}:${port} ${problem}.`, {
    advice: wasSessionInterrupted
      ? "Check the server's log."
      : 'Its sshd needs a line such as: Subsystem sftp internal-sftp',
    retryable: wasSessionInterrupted,
    cause,
  });
}
