import { chmodSync, statSync } from 'node:fs';
import path from 'node:path';
import { CommandFailedError, run, type RunResult, temporaryFolder } from '@etcd-kloset/testing';
import { listFiles, StageBuilder } from './support/stage-builder.ts';
import { PRODUCT_VERSION } from './support/repository.ts';

const folder = temporaryFolder();

/** Runs the Dockerfile's steps in a folder. This takes minutes if npm's cache is empty. */
describe('the image', () => {
  let root: string;
  beforeAll(async () => {
    chmodSync(folder, 0o755);
    // This folder becomes /opt/etcd-kloset.
    root = path.join(await new StageBuilder(folder).stage('tree'), 'src/out');
  }, 900_000);

  /** Runs a program as the image's user, if this process may switch users. */
  const start = (program: string, ...args: string[]): Promise<RunResult> => {
    const command = [process.execPath, path.join(root, program), ...args];
    if (process.getuid?.() === 0)
      command.unshift('setpriv', '--reuid=65532', '--regid=65532', '--clear-groups', '--no-new-privs');
    return run(command[0]!, command.slice(1), {
      cwd: root,
      env: { NODE_ENV: 'production', PATH: process.env['PATH'] },
    });
  };

  it.each(['api', 'snapshot-worker', 'chunk-worker', 'storage-writer'])('starts %s', async (service) => {
    const { stdout } = await start(`apps/${service}/dist/main.js`, '--help');
    expect(stdout).toContain(`Usage: ${service}`);
  });

  it.each(['api', 'snapshot-worker', 'chunk-worker', 'storage-writer'])(
    'has every module that %s needs to report a missing configuration',
    async (service) => {
      const failed: unknown = await start(`apps/${service}/dist/main.js`, '--config', '/nowhere.yaml').catch(
        (error: unknown) => error,
      );
      expect(failed).toBeInstanceOf(CommandFailedError);
      expect(String(failed)).toContain('There is no configuration file /nowhere.yaml.');
    },
  );

  it('starts the CLI', async () => {
    const { stdout } = await start('apps/cli/bin/etcd-kloset.js', '--version');
    expect(stdout.trim()).toBe(`etcd-kloset ${PRODUCT_VERSION}`);
  });

  it('contains no sources, tests, types or build tools', async () => {
    const files = await listFiles(root);
    const unwanted = files.filter((file) =>
      /\.ts$|\.map$|(^|\/)(typescript|jest|esbuild|nx|prettier|eslint)\/package\.json$|@etcd-kloset/.test(
        file,
      ),
    );
    expect(unwanted).toEqual([]);
    const sizesByInode = new Map(
      files.map((file) => statSync(path.join(root, file))).map(({ ino, size }) => [ino, size]),
    );
    const bytes = [...sizesByInode.values()].reduce((sum, size) => sum + size, 0);
    expect(bytes).toBeLessThan(100_000_000);
  });
});
