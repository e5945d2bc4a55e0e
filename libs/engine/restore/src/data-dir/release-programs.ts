/*
 * A machine that serves clusters of several etcd releases, such as the container image, has their programs on PATH
 * under names like `etcd-3.7` and `etcdutl-3.7`.
 */
import { findProgram, formatMinorVersion, parseMinorVersion } from './find-and-run-etcdutl.ts';
import { decodeUtf8 } from './read-members-and-alarms.ts';
import { copyRows, withDatabase } from './rewrite-database.ts';

interface ReleasePrograms {
  readonly etcd?: string | undefined;
  /** For etcd 3.4, this is etcdctl. */
  readonly etcdutl?: string | undefined;
}

/** Returns the paths of the programs that are named after the release of an etcd version, such as 3.7.1. */
export async function findReleasePrograms(version: string | undefined): Promise<ReleasePrograms> {
  const release = parseMinorVersion(version);
  if (release === undefined) return {};
  const find = (name: string): Promise<string | undefined> =>
    findProgram(`${name}-${formatMinorVersion(release)}`);
  return { etcd: await find('etcd'), etcdutl: (await find('etcdutl')) ?? (await find('etcdctl')) };
}

/**
 * Reads the cluster version, such as 3.7.0, from a snapshot file.
 *
 * @throws BoltError
 */
export function readClusterVersion(file: string): Promise<string | undefined> {
  return withDatabase(file, (database) => {
    const bucket = [...database.buckets()].find(({ name }) => decodeUtf8(name) === 'cluster');
    const row = copyRows(bucket?.rows() ?? []).find(({ key }) => decodeUtf8(key) === 'clusterVersion');
    return row && decodeUtf8(row.value);
  });
}
