import { hash, randomBytes } from 'node:crypto';
import { SnapshotOperationError } from '@etcd-kloset/snapshot-io';

/** The peer URLs of each member of the new cluster, by name, in the order given. */
export type InitialCluster = ReadonlyMap<string, readonly string[]>;

/**
 * Parses a value of etcd's `--initial-cluster`, such as `m1=http://10.0.0.1:2380,m2=http://10.0.0.2:2380`. A
 * member with several URLs appears several times.
 *
 * @throws SnapshotOperationError `restore.bad-member`
 */
export function parseInitialCluster(text: string): InitialCluster {
  const peerUrlsByMemberName = new Map<string, string[]>();
  for (const entry of text.split(',')) {
    const separatorIndex = entry.indexOf('=');
    const name = entry.slice(0, separatorIndex).trim();
    const url = entry.slice(separatorIndex + 1).trim();
    if (separatorIndex < 1 || name === '' || !isPeerUrl(url)) {
      throw badMemberError(`${JSON.stringify(entry)} in --initial-cluster is not NAME=URL`);
    }
    peerUrlsByMemberName.set(name, [...(peerUrlsByMemberName.get(name) ?? []), url]);
  }
  return peerUrlsByMemberName;
}

/** @throws SnapshotOperationError `restore.bad-member` */
export function parsePeerUrls(text: string): string[] {
  const urls = text.split(',').map((url) => url.trim());
  const invalidUrl = urls.find((url) => !isPeerUrl(url));
  if (invalidUrl !== undefined) throw badMemberError(`${JSON.stringify(invalidUrl)} is not a valid peer URL`);
  return urls;
}

export function formatInitialCluster(cluster: InitialCluster): string {
  return [...cluster].flatMap(([name, urls]) => urls.map((url) => `${name}=${url}`)).join(',');
}

export function badMemberError(message: string): SnapshotOperationError {
  return new SnapshotOperationError('restore.bad-member', message, {
    advice:
      'Use the same format as for etcd: --name m1 --initial-cluster m1=http://10.0.0.1:2380,m2=http://10.0.0.2:2380',
  });
}

/** etcd requires a scheme, a host and a port, and allows nothing else. */
function isPeerUrl(text: string): boolean {
  return /^(https?|unixs?):\/\/[^/?#,\s]+:\d{1,5}$/.test(text);
}

/**
 * Generates a unique token for a restored cluster. etcd derives cluster and member ids only from the peer
 * URLs and the token (etcd server/etcdserver/api/membership). With the default token, the restored cluster
 * would accept a member that returns with its old disk, and that member's log would replace the restored
 * data.
 */
export function newClusterToken(snapshotId: string): string {
  return `${snapshotId}-${randomBytes(4).toString('hex')}`;
}

/** Returns the id, in hexadecimal, that etcd gives to a new cluster with these members and this token. */
export function computeClusterId(members: InitialCluster, token: string): string {
  const computeSha1Prefix = (data: string | Buffer): Buffer => hash('sha1', data, 'buffer').subarray(0, 8);
  const memberIds = [...members.values()].map((urls) => computeSha1Prefix(urls.toSorted().join('') + token));
  return computeSha1Prefix(Buffer.concat(memberIds.sort((a, b) => a.compare(b))))
    .readBigUInt64BE()
    .toString(16);
}
