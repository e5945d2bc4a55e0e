import path from 'node:path';
import { buildIntoCacheIfMissing, run } from '@etcd-kloset/testing';
import { CLUSTER_CACHE } from './hosts.ts';

/** Installs a package from conda-forge into the cache. @returns the folder of its programs */
export async function installCondaPackage(spec: string): Promise<string> {
  const install = async (folder: string): Promise<void> => {
    const options = ['-q', '-y', '--override-channels', '-c', 'conda-forge'];
    await run('micromamba', ['create', ...options, '-p', path.join(folder, 'env'), spec]);
  };
  return path.join(
    await buildIntoCacheIfMissing(`conda-${spec.replace('=', '-')}`, install, CLUSTER_CACHE),
    'env/bin',
  );
}
