/*
 * Keeps a second `recover` off a host, even while the first only waits for confirmation. The lock is an abstract Unix
 * socket, which the kernel releases however the process ends. It tells everyone who connects who holds it.
 */
import { hostname } from 'node:os';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { realpathSync } from 'node:fs';
import { connect, createServer, type Server } from 'node:net';
import { json } from 'node:stream/consumers';
import { pollUntil } from '@etcd-kloset/timing';
import { RecoverError } from '../errors.ts';
import { type HostContext } from '../host-context.ts';
import { MISSED_PINGS, PING_MS } from '../ssh/message-frames.ts';

/**
 * How long to wait for the host lock. An agent that lost its connection without noticing holds the lock until it has
 * missed `MISSED_PINGS` pings.
 */
const WAIT_MS = (MISSED_PINGS + 4) * PING_MS;
const ANSWER_MS = 1000;

interface LockHolder {
  /** The operator who holds the lock, such as `root@workstation`. */
  readonly operator: string;
  /** When the lock was taken, in RFC 3339 format. */
  readonly since: string;
  /** A number that keeps changing while the operator who holds the lock is connected. */
  readonly heartbeat: number;
}

/**
 * Takes the lock. If another process holds it, this fails as soon as that process's heartbeat changes. Otherwise it
 * waits, because that process may have lost its connection.
 *
 * @returns the function that releases the lock
 * @throws RecoverError `recover.under-way`
 */
export async function lockHost(
  { hostFileSystem, report, signal, readHeartbeat = Date.now }: HostContext,
  operator: string,
): Promise<() => void> {
  const lockSocketAddress = `\0etcd-kloset-recover-${createHash('sha256').update(realpathSync(hostFileSystem.root)).digest('hex').slice(0, 16)}`;
  let firstSeenHolder: LockHolder | undefined;
  const acquireOrFailIfHolderAlive = async (): Promise<Server | undefined> => {
    const lockedAt = new Date().toISOString();
    const lockSocketServer = await tryListen(lockSocketAddress, () => ({
      operator,
      since: lockedAt,
      heartbeat: readHeartbeat(),
    }));
    if (lockSocketServer !== undefined) return lockSocketServer;
    const holder = await queryLockHolder(lockSocketAddress);
    if (firstSeenHolder?.since !== holder?.since) firstSeenHolder = holder;
    if (holder?.heartbeat !== firstSeenHolder?.heartbeat) throw lockedError(holder);
    report.waitingFor(`${describeLockHolder(holder)} has the lock, and may have lost its connection`);
    return undefined;
  };
  const onTimeout = (): Promise<never> => Promise.reject(lockedError(firstSeenHolder));
  const server = await pollUntil(acquireOrFailIfHolderAlive, {
    intervalMs: 250,
    timeoutMs: WAIT_MS,
    onTimeout,
    signal,
  });
  return () => void server.close();
}

/** @returns undefined if another process has the address */
async function tryListen(address: string, describe: () => LockHolder): Promise<Server | undefined> {
  const lockSocketServer = createServer((socket) =>
    socket.on('error', () => undefined).end(JSON.stringify(describe())),
  ).unref();
  lockSocketServer.listen({ path: address });
  try {
    await once(lockSocketServer, 'listening');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EADDRINUSE') return undefined;
    // Ignore other errors and continue without a lock. Only Linux has abstract sockets, but only Linux hosts are
    // recovered in place.
  }
  return lockSocketServer;
}

/** @returns undefined if the lock holder does not answer, for example because it is busy or is an earlier release */
function queryLockHolder(address: string): Promise<LockHolder | undefined> {
  const lockHolderPromise = json(connect({ path: address, signal: AbortSignal.timeout(ANSWER_MS) }));
  return (lockHolderPromise as Promise<LockHolder>).catch(() => undefined);
}

function describeLockHolder(holder: LockHolder | undefined): string {
  return `another \`recover\` or \`setup\`${holder === undefined ? '' : `, started by ${holder.operator} at ${holder.since},`}`;
}

function lockedError(holder: LockHolder | undefined): RecoverError {
  return new RecoverError('recover.under-way', `${describeLockHolder(holder)} is running on this host`, {
    advice: 'Nothing was changed. Wait until it has finished, or ask its operator to cancel it.',
  });
}

/** Names the person who takes a host's lock, for the message that a second operator gets. */
export function describeOperator(environment: Readonly<Record<string, string | undefined>>): string {
  return `${environment['SUDO_USER'] ?? environment['USER'] ?? 'a user'}@${hostname()}`;
}
