import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { describeWith, needs, provideTool, run, temporaryFolder } from '@etcd-kloset/testing';
import { inRepository, PRODUCT_VERSION, text } from './support/repository.ts';

const folder = temporaryFolder();
const release = path.join(folder, 'release');
const inRelease = (name: string): string => path.join(release, name.replace('VERSION', PRODUCT_VERSION));

interface Sbom {
  readonly components: readonly { readonly name: string; readonly version: string }[];
}

await describeWith(provideTool('actionlint'), 'the GitHub workflows', ({ programs }) => {
  it('pass actionlint', async () => {
    expect(await run(programs['actionlint']!, [], { cwd: inRepository() })).toEqual({
      stdout: '',
      stderr: '',
    });
  });
});

await describeWith(provideTool('helm'), 'a release', ({ programs }) => {
  needs('root', { program: 'rpmbuild' }).describe('that the workflow builds', () => {
    beforeAll(async () => {
      const PATH = `${path.dirname(programs['helm']!)}:${process.env['PATH']!}`;
      await run(inRepository('.ci/build-release'), [release], { env: { ...process.env, PATH } });
    }, 1_100_000);

    it('has a correct checksum for each of its files', async () => {
      const { stdout } = await run('sha256sum', ['--check', 'SHA256SUMS'], { cwd: release });
      const files = readdirSync(release).filter((name) => name !== 'SHA256SUMS');
      expect(stdout.trim().split('\n').sort()).toEqual(files.map((name) => `${name}: OK`).sort());
      expect(files).toEqual(
        expect.arrayContaining([
          `etcd-kloset-${PRODUCT_VERSION}.tgz`,
          `etcd-kloset-chart-${PRODUCT_VERSION}.tgz`,
        ]),
      );
    });

    it('has RPMs that install a working program and its units, and remove them again', async () => {
      for (const architecture of ['x86_64', 'aarch64']) {
        const query = ['--dbpath', folder, '--query', '--queryformat', '%{ARCH}', '--package'];
        expect(
          (await run('rpm', [...query, inRelease(`etcd-kloset-VERSION-1.${architecture}.rpm`)])).stdout,
        ).toBe(architecture);
      }
      const root = path.join(folder, 'system');
      // The empty system has no glibc, and no shell for the package's scripts.
      const rpm = (...args: string[]) => run('rpm', ['--root', root, '--nodeps', '--noscripts', ...args]);
      await rpm(
        '--install',
        inRelease(`etcd-kloset-VERSION-1.${process.arch === 'x64' ? 'x86_64' : 'aarch64'}.rpm`),
      );
      const program = path.join(root, 'usr/bin/etcd-kloset');
      expect((await run(program, ['--version'])).stdout).toBe(`etcd-kloset ${PRODUCT_VERSION}\n`);
      expect(readFileSync(path.join(root, 'usr/lib/systemd/system/etcd-follow.service'), 'utf8')).toContain(
        '\nExecStart=/usr/bin/etcd-kloset follow\n',
      );
      await rpm('--erase', 'etcd-kloset');
      expect((await run('find', [path.join(root, 'usr'), '!', '-type', 'd'])).stdout).toBe('');
    });

    it('has an archive whose Node and native code are for macOS on arm64', async () => {
      await run('tar', ['-C', folder, '-xzf', inRelease('etcd-kloset-VERSION-macos-arm64.tar.gz')]);
      const lib = path.join(folder, `etcd-kloset-${PRODUCT_VERSION}-macos-arm64/lib`);
      // The magic number of 64-bit Mach-O, and the CPU type of arm64.
      for (const file of ['node', 'node_modules/@node-rs/crc32-darwin-arm64/crc32.darwin-arm64.node'])
        expect(readFileSync(path.join(lib, file)).toString('hex', 0, 8)).toBe('cffaedfe0c000001');
    });

    it('has an SBOM with Node and the bundled packages in their locked versions, but no development tools', async () => {
      const archive = `etcd-kloset-${PRODUCT_VERSION}-linux-${process.arch}`;
      await run('tar', ['-C', folder, '-xzf', inRelease(`${archive}.tar.gz`)]);
      const bundledNode = await run(path.join(folder, archive, 'lib/node'), ['-p', 'process.versions.node']);
      const { components } = JSON.parse(readFileSync(inRelease(`${archive}.cdx.json`), 'utf8')) as Sbom;
      const { packages } = JSON.parse(text('package-lock.json')) as {
        packages: Record<string, { version: string }>;
      };
      const versions = new Map(components.map(({ name, version }) => [name, version]));
      expect(versions.get('Node.js')).toBe(bundledNode.stdout.trim());
      for (const name of ['commander', '@node-rs/crc32', 'ssh2']) {
        const { version } = packages[`apps/cli/node_modules/${name}`] ?? packages[`node_modules/${name}`]!;
        expect(components).toContainEqual(expect.objectContaining({ name, version }));
      }
      expect(components).toContainEqual(
        expect.objectContaining({ purl: 'pkg:deb/debian/libatomic1@10.2.1-6' }),
      );
      expect(versions.has('jest')).toBe(false);
    });
  });
});
