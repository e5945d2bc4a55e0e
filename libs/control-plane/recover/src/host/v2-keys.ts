/* Finds keys of etcd's v2 API. They are not in the database, but in the raft snapshots and the write-ahead log. */
import { readdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import { describeError, type Probe } from '@etcd-kloset/errors';
import { EtcdError } from '@etcd-kloset/etcd';
import { resolveHostPath } from '@etcd-kloset/hosts';
import { type HostContext } from '../host-context.ts';
import { connectToMemberOrReturnError } from './member-connection.ts';
import { type RecoverableMember } from './member-folders.ts';
import { isSameMember } from './members.ts';

/** The v2 store has the clients' keys below /1, and the membership below /0. */
const KEY_PREFIX = '/1/';
/** Matches the bytes before a path in etcdserverpb.Request: the method (field 2), and the tag and length of field 3. */
const WRITE_REQUEST_HEX = /12(?:03505554|04504f5354)1a(?:[89a-f].)?[0-7].$/;
const WRITE_REQUEST_BYTES = 9;

/** Asks a serving member, and otherwise reads its files, in which a recently deleted key still counts. */
export async function hasV2Keys(
  context: HostContext,
  { member, isServing }: { readonly member: RecoverableMember; readonly isServing: boolean },
): Promise<Probe> {
  try {
    const hasKeys =
      (isServing ? await askMember(context, member) : undefined) ?? (await searchFiles(context, member));
    return { answer: hasKeys ? 'yes' : 'no' };
  } catch (error) {
    context.signal.throwIfAborted();
    return { answer: 'unknown', reason: describeError(error) };
  }
}

async function askMember(context: HostContext, host: RecoverableMember): Promise<boolean | undefined> {
  const client = await connectToMemberOrReturnError(context, { host }, { retryTimeoutMs: 0 });
  if (client instanceof EtcdError) return undefined;
  try {
    const member = (await client.members()).find((each) => isSameMember(each, host))!;
    return (await client.checkV2Data(member)) !== 'none';
  } catch (error) {
    if (error instanceof EtcdError) return undefined;
    throw error;
  } finally {
    client.close();
  }
}

async function searchFiles(
  { hostFileSystem }: HostContext,
  { dataDir, walDir }: RecoverableMember,
): Promise<boolean> {
  const listFiles = async (folder: string, extension: string): Promise<string[]> => {
    const { here } = resolveHostPath(hostFileSystem, folder);
    const names = await readdir(here).catch((error: unknown) => {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
      throw error;
    });
    return names
      .filter((name) => name.endsWith(extension))
      .sort()
      .map((name) => path.join(here, name));
  };
  const snapshot = (await listFiles(path.join(dataDir, 'member/snap'), '.snap')).at(-1);
  if (snapshot !== undefined && (await readFile(snapshot)).includes(`"Path":"${KEY_PREFIX}`)) return true;
  for (const file of await listFiles(walDir ?? path.join(dataDir, 'member/wal'), '.wal')) {
    const log = await readFile(file);
    for (let at = log.indexOf(KEY_PREFIX); at >= 0; at = log.indexOf(KEY_PREFIX, at + 1))
      if (WRITE_REQUEST_HEX.test(log.toString('hex', Math.max(0, at - WRITE_REQUEST_BYTES), at))) return true;
  }
  return false;
}
