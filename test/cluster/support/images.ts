/*
 * Builds the product's image and a Redis image without a container engine or a registry.
 *
 * The Dockerfile's own steps install the production packages and assemble the final stages. Two things differ from a real
 * build: the programs come from the repository's last `npm run build`, and the base images are replaced by BusyBox with this
 * machine's Node, etcd and Redis.
 */
import { hash } from 'node:crypto';
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { buildIntoCacheIfMissing, getToolCacheFolder, requireEtcd, run } from '@etcd-kloset/testing';
import { lastArgument, lineage, parseCopy } from '../../shipping/support/dockerfile.ts';
import { listEtcdPrograms } from '../../shipping/support/etcd-programs.ts';
import { inRepository, text } from '../../shipping/support/repository.ts';
import { StageBuilder } from '../../shipping/support/stage-builder.ts';
import { installCondaPackage } from './conda.ts';
import { CLUSTER_CACHE, type Hosts, SCRIPTS } from './hosts.ts';

const { version } = JSON.parse(text('package.json')) as { version: string };

/** The name that the manual uses. */
export const PRODUCT_IMAGE = `registry.example.net/etcd-kloset:${version}`;
const REDIS_IMAGE = `docker.io/library/${/image: (redis:\S+)/.exec(text('docker-compose.yml'))![1]!}`;

const PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

/** The fields of an OCI image configuration. */
interface ImageConfig {
  readonly Env?: readonly string[];
  readonly User?: string;
  readonly WorkingDir?: string;
  readonly Entrypoint?: readonly string[];
  readonly Cmd?: readonly string[];
}

/**
 * @param repository the folder with the built programs
 * @returns the path of the archive as the hosts see it, for `Host.importImage` or `docker load`
 */
export function buildProductImage(
  hosts: Hosts,
  name = PRODUCT_IMAGE,
  repository = inRepository(),
  node = process.execPath,
): Promise<string> {
  return packImage(hosts, name, async (root, work) => {
    await addProgram(root, node, 'node');
    const builder = new StageBuilder(work, {
      build: linkRepository(work, repository),
      modules: await installModules(),
    });
    for (const [program, file] of await listEtcdPrograms('all')) await addProgram(root, file, program);
    const steps = lineage('all').flatMap((stage) => stage.steps);
    for (const step of steps) {
      if (step.instruction === 'RUN')
        await run('chroot', [root, '/bin/sh', '-ec', step.argument], { env: { PATH } });
      if (step.instruction !== 'COPY') continue;
      const { from, sources, target } = parseCopy(step);
      if (from!.startsWith('etcd')) continue;
      for (const source of sources)
        await run('cp', ['-al', path.join(await builder.stage(from!), source), path.join(root, target)]);
    }
    // The stages have copied this release's launcher, which refuses the Node of an earlier one.
    const launcher = 'apps/cli/bin/etcd-kloset.js';
    await run('install', [path.join(repository, launcher), path.join(root, 'opt/etcd-kloset', launcher)]);
    return {
      Env: steps
        .filter(({ instruction }) => instruction === 'ENV')
        .flatMap(({ argument }) => argument.split(/\s+/)),
      User: lastArgument('all', 'USER')!,
      WorkingDir: lastArgument('all', 'WORKDIR')!,
      Entrypoint: JSON.parse(lastArgument('all', 'ENTRYPOINT')!) as string[],
      Cmd: JSON.parse(lastArgument('all', 'CMD')!) as string[],
    };
  });
}

export function buildRedisImage(hosts: Hosts): Promise<string> {
  return packImage(hosts, REDIS_IMAGE, async (root) => {
    const redis = await installCondaPackage('redis-server=7');
    for (const program of ['redis-server', 'redis-cli']) {
      await addProgram(root, path.join(redis, program), program === 'redis-cli' ? program : 'redis-real');
    }
    // The official image is compiled with protected mode off.
    const wrapper = '#!/bin/sh\\nexec redis-real "$@" --protected-mode no\\n';
    const script = `printf '${wrapper}' > /usr/local/bin/redis-server; chmod 755 /usr/local/bin/redis-server; install -d -o 999 -g 1000 /data`;
    await run('chroot', [root, '/bin/sh', '-ec', script], { env: { PATH } });
    return { WorkingDir: '/data' };
  });
}

export function buildEtcdImage(hosts: Hosts, name: string): Promise<string> {
  return packImage(hosts, name, async (root) => {
    const programs = path.dirname((await requireEtcd()).etcd);
    for (const program of ['etcd', 'etcdctl']) await addProgram(root, path.join(programs, program));
    return { Cmd: ['/usr/local/bin/etcd'] };
  });
}

/** Creates a BusyBox tree, lets `fill` add to it, and packs it as an OCI archive in the hosts' shared folder. */
async function packImage(
  hosts: Hosts,
  name: string,
  fill: (root: string, work: string) => Promise<ImageConfig>,
): Promise<string> {
  const work = mkdtempSync(path.join(hosts.folder, 'image-'));
  const root = path.join(work, 'root');
  try {
    for (const folder of ['bin', 'etc', 'opt', 'usr/local/bin', 'usr/local/lib'])
      mkdirSync(path.join(root, folder), { recursive: true });
    cpSync(path.join(hosts.layers.split(':').at(-1)!, 'bin/busybox'), path.join(root, 'bin/busybox'));
    const script = '/bin/busybox --install -s /bin; mkdir -m 1777 /tmp; ln -s /bin/env /usr/bin/env';
    mkdirSync(path.join(root, 'usr/bin'));
    await run('chroot', [root, '/bin/busybox', 'sh', '-ec', script], { env: { PATH } });
    // Debian's BusyBox lacks this command.
    await addProgram(root, '/usr/bin/install');
    const config = await fill(root, work);
    const archive = `${name.replaceAll(/\W/g, '-')}.tar`;
    await run(path.join(SCRIPTS, 'layers.sh'), ['image', name, root, path.join(hosts.share, archive)], {
      env: {
        ...process.env,
        IMAGE_CONFIG: JSON.stringify({ ...config, Env: [`PATH=${PATH}`, ...(config.Env ?? [])] }),
      },
    });
    return `/share/${archive}`;
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}

/** Copies a program to /usr/local/bin, with its libraries and those that Node's native modules need. */
async function addProgram(root: string, program: string, name = path.basename(program)): Promise<void> {
  await run('install', ['-D', program, path.join(root, 'usr/local/bin', name)]);
  const { stdout } = await run('sh', ['-c', 'ldd "$@" || true', 'sh', program, process.execPath]);
  const libraries = [...stdout.matchAll(/\s(\/\S+) \(0x/g)].map(([, library]) => library!);
  const libc = path.dirname(libraries.find((library) => library.endsWith('/libc.so.6'))!);
  for (const library of [...libraries, `${libc}/librt.so.1`]) {
    // conda's programs look for their libraries in ../lib. The image has no ld.so.cache, so the others go beside libc.
    const folder = library.startsWith(getToolCacheFolder()) ? '/usr/local/lib' : libc;
    const target = /^\/(usr\/)?lib/.test(library) ? library : `${folder}/${path.basename(library)}`;
    await run('install', ['-D', library, path.join(root, target)]);
  }
}

/** The stage `build`, which has the built repository in /src. */
function linkRepository(work: string, repository: string): string {
  const root = path.join(work, 'built');
  mkdirSync(root);
  symlinkSync(repository, path.join(root, 'src'));
  return root;
}

/** The stage `modules`, which is cached until its steps or the packages from the registry change. */
async function installModules(): Promise<string> {
  const packages = text('package-lock.json').match(/"integrity": .*/g);
  const inputs = JSON.stringify([packages, lineage('modules').at(-1)]);
  const name = `modules-${hash('sha256', inputs).slice(0, 12)}`;
  const folder = await buildIntoCacheIfMissing(
    name,
    async (into) => {
      await new StageBuilder(into).stage('modules');
    },
    CLUSTER_CACHE,
  );
  return path.join(folder, 'modules');
}
