import { createPublicKey } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { describeWith, reserveFreePorts, requireVersitygw, run, ServerProcess } from '@etcd-kloset/testing';
import { parse } from 'yaml';
import { inRepository, text } from './support/repository.ts';

interface Compose {
  readonly services: { readonly s3: { readonly command: readonly [string] } };
}

/** Runs the script of the Compose job remote-stores-init, with its folders moved to a temporary folder. */
await describeWith(requireVersitygw(), 'make-credentials.mjs', (versitygw) => {
  let server: ServerProcess;
  const at = (...names: string[]): string => path.join(server.folder, ...names);
  const read = (name: string): string => readFileSync(at('stores', name), 'utf8');
  const make = () =>
    run(process.execPath, [inRepository('docker/compose/make-credentials.mjs')], {
      env: { STORES: at('stores') },
    });

  beforeAll(async () => {
    server = new ServerProcess('sign-in');
    mkdirSync(at('stores'));
    await make();
  });
  afterAll(() => server.stop());

  it('generates credentials with which the S3 server starts and the CLI creates a store', async () => {
    const [command] = (parse(text('docker-compose.yml'), { merge: true }) as Compose).services.s3.command;
    const here = command
      .replaceAll('/etc/etcd-kloset/stores', at('stores'))
      .replaceAll('/data', at('data'))
      .replace('versitygw', versitygw);
    const [port] = await reserveFreePorts(1);
    const address = `127.0.0.1:${port!}`;
    await server.launch(
      '/usr/bin/env',
      [`VGW_PORT=${address}`, '/bin/sh', '-c', here],
      `http://${address}/health`,
    );
    // The URL comes from the manual.
    const [, place] = /S3='(s3:[^']+)'/.exec(text('docs/reference/compose.md'))!;
    const { stdout } = await run(
      process.execPath,
      [
        inRepository('apps/cli/dist/etcd-kloset.js'),
        ...['init', place!.replace('s3:7070', address), '--generate-identity', at('identity.txt')],
      ],
      { env: { AWS_SHARED_CREDENTIALS_FILE: at('stores/s3-credentials') } },
    );
    expect(stdout).toContain('created the store s3://etcd/store');
  });

  it('generates a host key for the SFTP server and a matching known_hosts entry', () => {
    const [host, type, blob] = read('sftp-known-hosts').trim().split(' ');
    expect([host, type]).toEqual(['[sftp]:2022', 'ssh-ed25519']);
    const key = createPublicKey(read('sftp-host-key')).export({ format: 'der', type: 'spki' });
    expect(Buffer.from(blob!, 'base64').toString('latin1')).toBe(
      `\0\0\0\x0bssh-ed25519\0\0\0\x20${key.subarray(-32).toString('latin1')}`,
    );
    expect(read('sftp-password').trim().length).toBeGreaterThanOrEqual(40);
  });

  it('makes the files readable only by their owner and group, and changes nothing on a second run', async () => {
    const names = readdirSync(at('stores'));
    const before = names.map(read);
    expect(names).toHaveLength(5);
    const othersMay = (name: string): number => statSync(at('stores', name)).mode & 0o077;
    expect(othersMay('.')).toBe(0o050);
    expect(new Set(names.map(othersMay))).toEqual(new Set([0o040]));
    await make();
    expect(readdirSync(at('stores')).map(read)).toEqual(before);
  });
});
