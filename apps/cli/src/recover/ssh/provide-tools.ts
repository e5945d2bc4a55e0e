import { createReadStream } from 'node:fs';
import path from 'node:path';
import { isKlosetError } from '@etcd-kloset/errors';
import { findProgram, findRestoreTool, type RestoreTool } from '@etcd-kloset/restore';
import { CliError } from '../../cli-error.ts';
import { formatNameList } from '../checks/check-result.ts';
import { isSameMinor } from '../choose-tools.ts';
import { type ChosenTools } from '../journal.ts';
import { type RecoverableMember } from '../member-folders.ts';
import { runOnAll, type RecoverInvocation, type RemoteHost } from './remote-hosts.ts';
import { receiveFile, sendFile } from './transfer.ts';

type Target = Pick<RemoteHost, 'name' | 'run'> & { readonly member: RecoverableMember };

export interface ProvidedTools {
  readonly tools: ChosenTools;
  readonly restoreTool: RestoreTool;
}

/**
 * Gives every host a program that restores snapshots of this etcd version. `--etcdutl` comes first, then the host's own, then that of
 * another host, then the one on this machine's PATH. A host's own program of another minor version is the last resort.
 *
 * @throws CliError `recover.no-tool`
 */
export async function provideRestoreTools(
  { options, report, signal }: RecoverInvocation,
  targets: readonly Target[],
  version: string | undefined,
): Promise<ProvidedTools[]> {
  const found = await runOnAll(targets, report, async (target) => {
    const { restore, etcd } = await target.run.findTools({ member: target.member, version });
    return {
      ...target,
      etcd,
      tool: restore === undefined ? undefined : await target.run.identifyTool(restore),
    };
  });
  const hasMatchingVersion = (tool: RestoreTool | undefined): boolean => isSameMinor(tool?.version, version);
  const donor = found.find(({ tool }) => hasMatchingVersion(tool));
  const given = options.etcdutl === undefined ? undefined : await requireLocalProgram(options.etcdutl);
  const local =
    given === undefined && donor === undefined
      ? await findRestoreTool(undefined, signal).catch(() => undefined)
      : undefined;

  const provided = await runOnAll(found, report, async ({ tool, ...target }) => {
    if (given !== undefined)
      return uploadAndIdentifyTool(target, path.basename(given), createReadStream(given));
    if (hasMatchingVersion(tool)) return tool;
    try {
      if (donor !== undefined)
        return await uploadAndIdentifyTool(
          target,
          donor.tool!.program,
          receiveFile(donor.run, donor.tool!.path),
        );
      if (local !== undefined && (tool === undefined || hasMatchingVersion(local)))
        return await uploadAndIdentifyTool(target, local.program, createReadStream(local.path));
    } catch (error) {
      // A program from another machine may be built for another platform.
      if (!isKlosetError(error) || !error.code.startsWith('restore.')) throw error;
      report.warn(error.message);
    }
    return tool;
  });
  const lacking = found.filter((_, at) => provided[at] === undefined).map(({ name }) => name);
  if (lacking.length > 0) {
    throw new CliError(
      'recover.no-tool',
      `found no etcdutl for ${formatNameList(lacking)}, neither on a host nor on this machine`,
      {
        advice: `Nothing was changed. Download the Linux release of etcd ${version ?? ''} to this machine, and give its etcdutl with --etcdutl FILE.`,
      },
    );
  }
  return provided.map((tool, at) => ({
    restoreTool: tool!,
    tools: { restore: tool!.path, etcd: found[at]!.etcd },
  }));
}

/** Returns the path of an etcd server program on the target, which gets the donor's if it has none. */
export async function provideEtcd(target: Target, donor: Target): Promise<string> {
  const find = async ({ run, member }: Target): Promise<string | undefined> =>
    (await run.findTools({ member, version: member.version })).etcd;
  const own = await find(target);
  if (own !== undefined) return own;
  const donated = await find(donor);
  if (donated !== undefined) return uploadTool(target, 'etcd', receiveFile(donor.run, donated));
  throw new CliError('recover.no-tool', `found no etcd program on ${target.name} or ${donor.name}`, {
    advice: `Nothing was changed. Copy the etcd of the cluster's version to /usr/local/bin on ${target.name}.`,
  });
}

async function requireLocalProgram(given: string): Promise<string> {
  const file = await findProgram(given);
  if (file !== undefined) return file;
  throw new CliError('recover.no-tool', `there is no program ${given} on this machine`, {
    advice: 'With --ssh, --etcdutl names an executable file here, which is copied to the hosts.',
  });
}

async function uploadAndIdentifyTool(
  target: Target,
  name: string,
  bytes: AsyncIterable<Uint8Array>,
): Promise<RestoreTool> {
  return target.run.identifyTool(await uploadTool(target, name, bytes));
}

async function uploadTool({ run }: Target, name: string, bytes: AsyncIterable<Uint8Array>): Promise<string> {
  // The name has a prefix, so that an upload for the wrong platform cannot replace a working program.
  const file = await run.placeTool(`uploaded-${name}`);
  await sendFile(bytes, [{ host: run, file }], { mode: 0o700 });
  return file;
}
