import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type Server } from 'node:net';

/**
 * These ports are below the ephemeral range, so no outgoing connection can take the port of a stopped server.
 */
const LOWEST = 15_000;
const BLOCK = 32;
const BLOCKS = 530;

/** The ports in this process's blocks that have not been handed out yet. */
const unused: number[] = [];
let claiming: Promise<void> | undefined;

/**
 * Returns distinct unused ports on 127.0.0.1. While this process lives, the function hands them to no other
 * process, even while their server is stopped.
 */
export async function reserveFreePorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  while (ports.length < count) {
    const port = await nextReservedPort();
    const probeServer = await tryListen(port);
    if (probeServer === undefined) continue;
    probeServer.close();
    await once(probeServer, 'close');
    ports.push(port);
  }
  return ports;
}

async function nextReservedPort(): Promise<number> {
  for (;;) {
    const port = unused.shift();
    if (port !== undefined) return port;
    claiming ??= reservePortBlock().finally(() => {
      claiming = undefined;
    });
    await claiming;
  }
}

/** Reserves a block of ports by listening on its first port. The block is released when the process exits. */
async function reservePortBlock(): Promise<void> {
  for (let attempt = 0; attempt < 2000; attempt++) {
    const firstPort = LOWEST + BLOCK * randomInt(BLOCKS);
    const reservationServer = await tryListen(firstPort);
    if (reservationServer === undefined) continue;
    reservationServer.unref();
    for (let port = firstPort + 1; port < firstPort + BLOCK; port++) unused.push(port);
    return;
  }
  throw new Error(`all ports from ${LOWEST} to ${LOWEST + BLOCK * BLOCKS} are taken`);
}

function tryListen(port: number): Promise<Server | undefined> {
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy());
    server.once('listening', () => resolve(server));
    server.once('error', () => resolve(undefined));
    server.listen(port, '127.0.0.1');
  });
}
