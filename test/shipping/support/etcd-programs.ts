import path from 'node:path';
import { type EtcdVersion, requireEtcd } from '@etcd-kloset/testing';
import { globalArgument, lineage, parseCopy } from './dockerfile.ts';

/** Maps the name of each etcd program in a target of the Dockerfile to a local program of the same minor version. */
export async function listEtcdPrograms(imageTarget: string): Promise<Map<string, string>> {
  const programs = new Map<string, string>();
  const copies = lineage(imageTarget)
    .flatMap(({ steps }) => steps)
    .filter(({ instruction }) => instruction === 'COPY')
    .map(parseCopy);
  for (const { from, sources, target } of copies) {
    if (from?.startsWith('etcd') !== true) continue;
    const image = globalArgument(lineage(from)[0]!.base.replaceAll(/[${}]/g, ''));
    const { etcd } = await requireEtcd(/:v(\d+\.\d+)/.exec(image!)![1] as EtcdVersion);
    for (const source of sources)
      programs.set(
        path.basename(target.endsWith('/') ? source : target),
        path.join(path.dirname(etcd), path.basename(source)),
      );
  }
  return programs;
}
