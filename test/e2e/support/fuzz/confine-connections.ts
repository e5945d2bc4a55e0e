import { realpathSync } from 'node:fs';
import { type Socket } from 'node:net';

/** The start of the line that a confined process prints for each connection that it was refused. */
export const REFUSED_CONNECTION = 'The test refused a connection to ';

/**
 * Returns the environment of a Node process that can connect only to these ports of 127.0.0.1, and to Unix sockets
 * below the test's folder, where a drill starts its own etcd. Every other connection fails like a closed port, before
 * its host name is resolved. A fuzzer invents addresses, and they could belong to real servers.
 */
export function confineConnections(ports: readonly number[], folder: string): NodeJS.ProcessEnv {
  const args = JSON.stringify([ports, realpathSync(folder), REFUSED_CONNECTION]);
  const source = `(${installGuard.toString()})(...${args})`;
  return { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(source)}` };
}

interface Destination {
  readonly host?: unknown;
  readonly port?: unknown;
  readonly path?: unknown;
}

/** Runs in each thread of the confined process, so it cannot use anything else from this module. */
function installGuard(ports: readonly number[], folder: string, linePrefix: string): void {
  const net = process.getBuiltinModule('node:net');
  const fs = process.getBuiltinModule('node:fs');
  // A socket with a long path is reached through a link in /proc.
  const isOwnSocket = (path: unknown): boolean =>
    typeof path === 'string' && fs.existsSync(path) && fs.realpathSync(path).startsWith(`${folder}/`);
  net.Socket.prototype.connect = new Proxy(Reflect.get(net.Socket.prototype, 'connect'), {
    apply(connect, socket: Socket, args: unknown[]): unknown {
      // `net.connect` passes its arguments as one array.
      const [first, second] = args.flat();
      const { host, port, path } = (
        typeof first === 'object' ? first : { port: first, host: second }
      ) as Destination;
      if (path ? isOwnSocket(path) : host === '127.0.0.1' && ports.includes(Number(port)))
        return Reflect.apply(connect, socket, args);
      const destination = JSON.stringify(path ?? `${String(host)}:${String(port)}`);
      console.error(linePrefix + destination);
      const error = Object.assign(new Error(`connect ECONNREFUSED ${destination}`), { code: 'ECONNREFUSED' });
      process.nextTick(() => socket.destroy(error));
      return Object.assign(socket, { connecting: true });
    },
  });
}
