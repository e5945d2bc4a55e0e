import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, statSync } from 'node:fs';
import path from 'node:path';
import { run, temporaryFolder } from '@etcd-kloset/testing';
import { inRepository, PRODUCT_VERSION } from './support/repository.ts';

const folder = temporaryFolder();

/**
 * Installs the CLI with npm, from a git URL and from the tarball. This takes minutes and needs the registry.
 */
describe('npm install', () => {
  /**
   * Runs npm as a user without a clone would, without the variables that npm sets for this repository's
   * scripts.
   */
  const npm = (words: readonly string[], cwd = folder) => {
    const mine = Object.entries(process.env).filter(
      ([name]) => !/^(npm_(?!config_)|JEST_|NODE_(?!EXTRA_CA_CERTS))/.test(name),
    );
    return run('npm', words, { cwd, env: Object.fromEntries(mine) });
  };
  const installed = (prefix: string): Promise<{ stdout: string }> =>
    run(process.execPath, [path.join(folder, prefix, 'bin/etcd-kloset'), '--version'], { cwd: folder });

  it('installs a working program from a git URL', async () => {
    const repository = path.join(folder, 'repository');
    const { stdout } = await run('git', ['ls-files', '-co', '--exclude-standard', '-z'], {
      cwd: inRepository(),
    });
    for (const file of stdout.split('\0').filter((name) => statSync(inRepository(name)).isFile())) {
      mkdirSync(path.dirname(path.join(repository, file)), { recursive: true });
      cpSync(inRepository(file), path.join(repository, file));
    }
    const git = (...words: string[]) =>
      run('git', ['-c', 'user.name=test', '-c', 'user.email=test@localhost', ...words], { cwd: repository });
    await git('init', '--quiet');
    await git('add', '--all');
    await git('commit', '--quiet', '--message', 'All');
    await npm([
      'install',
      '--global',
      '--prefix',
      'from-git',
      '--allow-git=root',
      `git+file://${repository}`,
    ]);
    expect(await installed('from-git')).toMatchObject({ stdout: `etcd-kloset ${PRODUCT_VERSION}\n` });
  }, 1_800_000);

  it('installs a working program from the tarball', async () => {
    const { stdout } = await npm(['pack', '--silent', '--pack-destination', folder], inRepository());
    // Release scripts rely on this output being only the file name.
    expect(stdout).toBe(`etcd-kloset-${PRODUCT_VERSION}.tgz\n`);
    await npm(['install', '--global', '--prefix', 'from-file', `./${stdout.trim()}`]);
    expect(await installed('from-file')).toMatchObject({ stdout: `etcd-kloset ${PRODUCT_VERSION}\n` });
  });

  it.each(['12.22.12', '14.21.3', '16.20.2', '18.20.8', '20.20.2', '22.24.0', '24.21.0'])(
    'installs a program that reports that Node %s is too old',
    async (version) => {
      const node = `node-linux-${process.arch}@${version}`;
      const { stdout } = await npm(['pack', '--silent', node]);
      await run('tar', ['-xzf', stdout.trim(), 'package/bin/node'], { cwd: folder });
      const words = [path.join(folder, 'from-file/bin/etcd-kloset'), '--version'];
      expect(spawnSync(path.join(folder, 'package/bin/node'), words, { encoding: 'utf8' })).toMatchObject({
        status: 1,
        stderr: expect.stringMatching(
          /^etcd-kloset needs Node 26 or later, and this is Node [\d.]+\. .+\n$/,
        ) as string,
      });
    },
  );
});
