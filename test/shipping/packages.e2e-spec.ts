import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { run, temporaryFolder } from '@etcd-kloset/testing';
import { inRepository, text, PRODUCT_VERSION } from './support/repository.ts';

const folder = temporaryFolder();

const EXAMPLES = ['request-and-follow.ts', 'consume-events.ts', 'receive-webhook.ts'];

/** Reads the manifest of a package in a consumer's project, which is outside the repository. */
const manifest = (name: string): Record<string, unknown> =>
  JSON.parse(readFileSync(path.join(folder, 'node_modules', name, 'package.json'), 'utf8')) as never;

beforeAll(async () => {
  const modules = path.join(folder, 'node_modules');
  await run(process.execPath, [inRepository('tools/pack-libs.ts'), folder]);
  for (const name of ['jobs', 'client']) {
    const into = path.join(modules, '@etcd-kloset', name);
    mkdirSync(into, { recursive: true });
    const { version } = JSON.parse(text(`libs/services/${name}/package.json`)) as { version: string };
    const tarball = path.join(folder, `etcd-kloset-${name}-${version}.tgz`);
    await run('tar', ['-xzf', tarball, '-C', into, '--strip-components=1']);
  }
  // Link only the declared dependencies from the repository, in place of a download by npm.
  const needed = ['jobs', 'client'].flatMap((name) =>
    Object.keys(manifest(`@etcd-kloset/${name}`)['dependencies'] as object),
  );
  for (const name of [...new Set(needed), '@types/node'].filter(
    (each) => !each.startsWith('@etcd-kloset/'),
  )) {
    mkdirSync(path.dirname(path.join(modules, name)), { recursive: true });
    symlinkSync(inRepository('node_modules', name), path.join(modules, name));
  }
  writeFileSync(path.join(folder, 'package.json'), '{ "type": "module" }');
  for (const name of EXAMPLES)
    cpSync(inRepository('libs/services/jobs/examples', name), path.join(folder, name));
});

describe('the published libraries', () => {
  it('bundle their internal dependencies and export JavaScript', () => {
    expect(manifest('@etcd-kloset/jobs')).toMatchObject({
      bundleDependencies: ['@etcd-kloset/errors', '@etcd-kloset/http', '@etcd-kloset/timing'],
      exports: { types: './dist/index.d.ts', default: './dist/index.js' },
    });
    for (const name of ['@etcd-kloset/jobs', '@etcd-kloset/client']) {
      expect(manifest(name)).not.toHaveProperty('private');
    }
  });

  it.each([
    ['@etcd-kloset/jobs', ['requestBackup', 'followBackup', 'consumeEvents', 'verifyWebhook', 'parseEvent']],
    ['@etcd-kloset/client', ['createClient', 'bodyOf', 'itemsOf', 'events', 'ApiProblem']],
  ])('can be imported by plain Node: %s', async (name, names) => {
    writeFileSync(path.join(folder, 'names.js'), `console.log(Object.keys(await import('${name}')).join());`);
    const { stdout } = await run(process.execPath, ['names.js'], { cwd: folder });
    expect(stdout.trim().split(',')).toEqual(expect.arrayContaining(names));
  });

  it('have types that accept the examples and reject wrong calls', async () => {
    writeFileSync(
      path.join(folder, 'wrong.ts'),
      `import { connectRedis, requestBackup } from '@etcd-kloset/jobs';
import { createClient } from '@etcd-kloset/client';
const redis = connectRedis({ url: 'redis://127.0.0.1' });
// @ts-expect-error: a cluster has a name.
await requestBackup(redis, { cluster: 7, requestedBy: 'x' });
// @ts-expect-error: the request's id is text.
const id: number = (await requestBackup(redis, { cluster: 'prod', requestedBy: 'x' })).request;
// @ts-expect-error: there is no such address.
await createClient({ url: 'http://127.0.0.1', key: 'x' }).GET('/v1/no-such');
export { id };
`,
    );
    const options = '--noEmit --strict --skipLibCheck --target es2024 --module nodenext --types node';
    await run(
      process.execPath,
      [inRepository('node_modules/typescript/bin/tsc'), ...options.split(' '), ...EXAMPLES, 'wrong.ts'],
      { cwd: folder },
    );
  });

  it('run an example outside the repository', async () => {
    const env = { ...process.env, WEBHOOK_SECRET: 'only we know', PORT: '0' };
    const example = spawn(process.execPath, ['receive-webhook.ts'], { cwd: folder, env });
    try {
      const [line] = (await once(example.stdout.setEncoding('utf8'), 'data')) as [string];
      expect(line).toMatch(/^listening /);
    } finally {
      example.kill('SIGKILL');
    }
  });
});

describe('libs/services/jobs/README.md', () => {
  it.each(['jobs', 'client'])('explains how to build and install %s', (name) => {
    const scripts = (JSON.parse(text('package.json')) as { scripts: Record<string, string> }).scripts;
    expect(scripts['pack:libs']).toContain('tools/pack-libs.ts');
    const readme = text(`libs/services/${name}/README.md`);
    expect(readme).toContain('npm run pack:libs');
    expect(readme).toContain(`npm install ./etcd-kloset-${name}-${PRODUCT_VERSION}.tgz`);
  });
});
