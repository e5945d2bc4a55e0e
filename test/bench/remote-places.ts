import { mkdirSync } from 'node:fs';
import path from 'node:path';
import {
  MinioServer,
  requireMinio,
  requireSshd,
  requireVersitygw,
  SshServer,
  TcpProxy,
  VersityServer,
} from '@etcd-kloset/testing';

/** A storage server that both etcd-kloset and rclone can write to, with a proxy that can add latency. */
export interface RemotePlaces {
  readonly name: string;
  readonly proxy: TcpProxy | undefined;
  /** The environment variables for etcd-kloset. */
  readonly env: NodeJS.ProcessEnv;
  /** Returns the URL of the named store, either direct or through the proxy. */
  url(name: string, by: 'straight' | 'proxy'): string;
  /** Returns the rclone target and environment for the same location. */
  rclone(name: string): { readonly target: string; readonly env: NodeJS.ProcessEnv };
  stop(): Promise<void>;
}

export function localBackend(folder: string): RemotePlaces {
  const root = path.join(folder, 'local');
  mkdirSync(root);
  return {
    name: 'local',
    proxy: undefined,
    env: {},
    url: (name) => path.join(root, name),
    rclone: (name) => ({ target: path.join(root, name), env: {} }),
    stop: () => Promise.resolve(),
  };
}

export async function startSftpBackend(): Promise<RemotePlaces> {
  const server = await SshServer.start(await requireSshd(console.log));
  const proxy = await TcpProxy.start(server.port);
  return {
    name: 'sshd',
    proxy,
    env: {},
    url(name, by) {
      const straight = server.url(name);
      if (by === 'straight') return straight;
      return straight
        .replace(`:${server.port}/`, `:${proxy.port}/`)
        .replace(/known-hosts=[^&]*/, `fingerprint=${encodeURIComponent(server.fingerprint)}`);
    },
    rclone: (name) => ({
      target: `bench:${server.home}/${name}`,
      env: rcloneEnvironment({
        type: 'sftp',
        host: '127.0.0.1',
        port: String(server.port),
        user: server.user,
        key_file: server.identityFile,
        shell_type: 'none',
      }),
    }),
    async stop() {
      await proxy.close();
      await server.stop();
    },
  };
}

export async function startMinioBackend(): Promise<RemotePlaces> {
  return createS3Backend('minio', await MinioServer.start(await requireMinio(console.log)));
}

export async function startVersityBackend(): Promise<RemotePlaces> {
  return createS3Backend('versitygw', await VersityServer.start(await requireVersitygw(console.log)));
}

async function createS3Backend(name: string, server: MinioServer | VersityServer): Promise<RemotePlaces> {
  await server.makeBucket('bench');
  const proxy = await TcpProxy.start(Number(new URL(server.endpoint).port));
  const { AWS_ACCESS_KEY_ID: id, AWS_SECRET_ACCESS_KEY: secret } = server.credentials;
  return {
    name,
    proxy,
    env: { ...server.credentials, AWS_REGION: 'us-east-1' },
    url(store, by) {
      const endpoint = by === 'straight' ? server.endpoint : `http://127.0.0.1:${proxy.port}`;
      return `s3://bench/${store}?endpoint=${encodeURIComponent(endpoint)}`;
    },
    rclone: (store) => ({
      target: `bench:bench/${store}`,
      // rclone's HTTP transport does not support a custom CA bundle, so clear the variable.
      env: {
        AWS_CA_BUNDLE: '',
        ...rcloneEnvironment({
          type: 's3',
          provider: 'Other',
          endpoint: server.endpoint,
          access_key_id: id,
          secret_access_key: secret,
          region: 'us-east-1',
          force_path_style: 'true',
          no_check_bucket: 'true',
        }),
      },
    }),
    async stop() {
      await proxy.close();
      await server.stop();
    },
  };
}

/** Returns the environment variables that define an rclone remote named `bench`. */
function rcloneEnvironment(settings: Readonly<Record<string, string>>): NodeJS.ProcessEnv {
  return Object.fromEntries(
    Object.entries(settings).map(([key, value]) => [`RCLONE_CONFIG_BENCH_${key.toUpperCase()}`, value]),
  );
}
