import { cpSync, existsSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { extendedCases, run, temporaryFolder } from '@etcd-kloset/testing';
import { inRepository } from './support/repository.ts';

const folder = temporaryFolder();
const env = {
  PATH: [path.dirname(process.execPath), process.env['PATH']].join(path.delimiter),
  NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'],
};

/** These services leave their command line to `runWorkerService`. */
const WORKERS = [
  'snapshot-worker',
  'chunk-worker',
  'storage-writer',
  'store-keeper',
  'drill-worker',
  'follower',
];

describe("the image's entrypoint", () => {
  beforeAll(() => {
    cpSync(inRepository('docker/entrypoint.sh'), path.join(folder, 'entrypoint.sh'));
    symlinkSync(inRepository('apps'), path.join(folder, 'apps'));
  });

  const start = (...args: string[]): ReturnType<typeof run> =>
    run(path.join(folder, 'entrypoint.sh'), args, { env });

  it.each(WORKERS)('starts the bundle of the worker %s', async (worker) => {
    const root = path.join(folder, worker);
    const main = `apps/${worker}/dist/main.js`;
    expect(existsSync(inRepository(main))).toBe(true);
    mkdirSync(path.dirname(path.join(root, main)), { recursive: true });
    writeFileSync(path.join(root, main), 'console.log(process.argv.slice(2).join());');
    cpSync(inRepository('docker/entrypoint.sh'), path.join(root, 'entrypoint.sh'));
    const { stdout } = await run(path.join(root, 'entrypoint.sh'), [worker, '--config', 'a b'], { env });
    expect(stdout).toBe('--config,a b\n');
  });

  it.each([
    'api',
    'controller',
    WORKERS[0]!,
    // The test "starts the bundle of the worker" and the case of the first worker cover the other workers.
    ...extendedCases(WORKERS.slice(1)),
  ])('runs the service %s with the remaining arguments', async (service) => {
    expect((await start(service, '--help')).stdout).toContain(`Usage: ${service}`);
  });

  it('runs all services in one process, and the jobs of the chart', async () => {
    expect((await start('all-in-one', '--help')).stdout).toContain('--state');
    await expect(start('installer', 'setup')).rejects.toThrow('must run in a Kubernetes pod');
  });

  it('passes any other arguments to the CLI', async () => {
    expect((await start('follow', '--help')).stdout).toContain('Usage: etcd-kloset follow');
  });
});
