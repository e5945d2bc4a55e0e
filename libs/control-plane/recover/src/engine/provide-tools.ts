import { createReadStream } from 'node:fs';
import path from 'node:path';
import { formatNameList, isKlosetError } from '@etcd-kloset/errors';
import { type EtcdTool } from '@etcd-kloset/hosts';
import { findProgram, findRestoreTool, type RestoreTool } from '@etcd-kloset/restore';
import { RecoverError } from '../errors.ts';
import { isSameMinor } from '../host/choose-tools.ts';
import { type ChosenTools } from '../host/journal.ts';
import { type RecoverableMember } from '../host/member-folders.ts';
import { runOnAll } from '../run-on-all.ts';
import { receiveFile, sendFile } from '../ssh/transfer.ts';
import { type Host } from './hosts.ts';
import { type Session } from './session.ts';

type Target = Pick<Host, 'name' | 'operations'> & { readonly member: RecoverableMember };

/** A program that could restore the snapshot on a host. */
interface Candidate {
  /** Undefined for a program that may only run on the target host's platform, so that this machine cannot read its version. */
  readonly tool: RestoreTool | undefined;
  /** Puts the program on the host, and returns its path there. */
  readonly install: () => Promise<string>;
}

/**
 * Finds a program for every host that restores snapshots of this etcd version. `--etcdutl` comes first, then the host's
 * own or that of etcd's image, then that of another host, then the one on this machine's PATH. A host's own program of another minor version is
 * the last resort.
 *
 * @param requireCompatible throws if a program cannot restore the snapshot
 * @returns for each host, the function that installs its programs. Nothing is pulled or uploaded before that is called.
 * @throws RecoverError `recover.no-tool`
 */
export async function planRestoreToolInstallation(
  session: Session,
  targets: readonly Target[],
  version: string | undefined,
  requireCompatible: (tool: RestoreTool) => void = () => undefined,
): Promise<(() => Promise<ChosenTools>)[]> {
  const { options, isLocal, signal } = session;
  const inspect = async (target: Target) => {
    const { restore, ...found } = await target.operations.findTools({ member: target.member, version });
    const mayUseHostTool = restore !== undefined && options.etcdutl === undefined;
    return {
      ...target,
      ...found,
      tool: mayUseHostTool ? await target.operations.identifyTool(restore) : undefined,
    };
  };
  const hosts = await runOnAll(session, targets, inspect);
  const matchesVersion = (tool: RestoreTool | undefined): boolean => isSameMinor(tool?.version, version);
  const hostWithMatchingTool = hosts.find(({ tool }) => matchesVersion(tool));
  const etcdutlOptionPath = options.etcdutl && (await requireLocalProgram(options.etcdutl));
  const givenTool =
    etcdutlOptionPath === undefined
      ? undefined
      : await findRestoreTool(etcdutlOptionPath, signal).catch((error: unknown) => {
          // With SSH, the program may be built for the hosts' platform only.
          if (isLocal) throw error;
          return undefined;
        });
  const toolOnLocalPath =
    (etcdutlOptionPath ?? hostWithMatchingTool) === undefined
      ? await findRestoreTool(undefined, signal).catch(() => undefined)
      : undefined;

  const listCandidates = (host: (typeof hosts)[number]): Candidate[] => {
    const toLocalCandidate = (file: string, tool: RestoreTool | undefined): Candidate => ({
      tool,
      install: () =>
        isLocal
          ? host.operations.keepTool(file)
          : uploadTool(host, path.basename(file), createReadStream(file)),
    });
    if (etcdutlOptionPath !== undefined) return [toLocalCandidate(etcdutlOptionPath, givenTool)];
    const { tool } = host;
    const hostToolCandidates =
      tool === undefined ? [] : [{ tool, install: () => host.operations.keepTool(tool.path) }];
    if (matchesVersion(tool)) return hostToolCandidates;
    if (hostWithMatchingTool?.tool !== undefined) {
      const { program, path: file } = hostWithMatchingTool.tool;
      return [
        {
          tool: hostWithMatchingTool.tool,
          install: () => uploadTool(host, program, receiveFile(hostWithMatchingTool.operations, file)),
        },
        ...hostToolCandidates,
      ];
    }
    const isPathToolBetter =
      toolOnLocalPath !== undefined && (tool === undefined || matchesVersion(toolOnLocalPath));
    return isPathToolBetter
      ? [toLocalCandidate(toolOnLocalPath.path, toolOnLocalPath), ...hostToolCandidates]
      : hostToolCandidates;
  };
  const hostsWithoutTool = hosts.filter(
    (host) => host.imageToPull === undefined && listCandidates(host).length === 0,
  );
  if (hostsWithoutTool.length > 0) throw noToolError(session, hostsWithoutTool, version);
  return hosts.map((plannedHost) => {
    const { operations, imageToPull } = plannedHost;
    const plannedTool = imageToPull === undefined ? listCandidates(plannedHost)[0]!.tool : undefined;
    if (plannedTool !== undefined) requireCompatible(plannedTool);
    return async () => {
      // On a blank host the backup names the image, so its programs run only after the plan is confirmed.
      if (imageToPull !== undefined) await requireImage(plannedHost, imageToPull);
      const host = imageToPull === undefined ? plannedHost : await inspect(plannedHost);
      const candidates = listCandidates(host);
      if (candidates.length === 0) throw noToolError(session, [host], version);
      const tool = await installFirstWorkingTool(session, host, candidates);
      requireCompatible(tool);
      return { restore: tool.path, etcd: host.etcd && (await operations.keepTool(host.etcd)) };
    };
  });
}

/** Pulls an image unless the host has it. Without the image, the kubelet could not start its pod. @throws RecoverError `recover.host-failed` */
export async function requireImage(
  { name, operations }: Pick<Host, 'name' | 'operations'>,
  image: string,
): Promise<void> {
  const problem = await operations.provideImage(image);
  if (problem === undefined) return;
  throw new RecoverError('recover.host-failed', `${name} cannot pull ${image}: ${problem}`, {
    advice: `Make the registry reachable from ${name}, or import the image there: ctr --namespace k8s.io images import FILE. A runtime other than containerd needs crictl.`,
  });
}

async function installFirstWorkingTool(
  session: Session,
  target: Target,
  [first, ...otherCandidates]: readonly Candidate[],
): Promise<RestoreTool> {
  try {
    return await target.operations.identifyTool(await first!.install());
  } catch (error) {
    // A program from another machine may be built for another platform.
    if (otherCandidates.length === 0 || !isKlosetError(error) || !error.code.startsWith('restore.'))
      throw error;
    session.report.warn(error.message);
    return installFirstWorkingTool(session, target, otherCandidates);
  }
}

function noToolError(
  { isLocal }: Session,
  hosts: readonly { readonly name: string; readonly inImage: EtcdTool | undefined }[],
  version: string | undefined,
): RecoverError {
  const toolInImage = isLocal ? hosts[0]!.inImage : undefined;
  const locationPhrase = isLocal ? ', and none on PATH' : ', neither on a host nor on this machine';
  return new RecoverError(
    'recover.no-tool',
    `found no etcdutl for ${formatNameList(hosts.map(({ name }) => name))}${locationPhrase}`,
    {
      advice:
        toolInImage === undefined
          ? `Download the Linux release of etcd${version === undefined ? '' : ` ${version}`} to this machine, and give its etcdutl with --etcdutl FILE.`
          : `An image on this host contains ${toolInImage.program} ${toolInImage.version ?? ''}. If you trust that image, add --etcdutl ${toolInImage.path}`,
    },
  );
}

/**
 * Finds an etcd server binary for the `target` host. If that host has none, the binary is copied from the `donor` host.
 * @returns the function that installs it
 */
export async function planEtcdBinaryInstallation(
  target: Target,
  donor: Target,
): Promise<() => Promise<string>> {
  const findEtcdOnHost = async ({ operations, member }: Target): Promise<string | undefined> =>
    (await operations.findTools({ member, version: member.version })).etcd;
  const targetEtcdPath = await findEtcdOnHost(target);
  if (targetEtcdPath !== undefined) return () => target.operations.keepTool(targetEtcdPath);
  const donorEtcdPath = await findEtcdOnHost(donor);
  if (donorEtcdPath !== undefined)
    return () => uploadTool(target, 'etcd', receiveFile(donor.operations, donorEtcdPath));
  throw new RecoverError('recover.no-tool', `found no etcd program on ${target.name} or ${donor.name}`, {
    advice: `Nothing was changed. Copy the etcd of the cluster's version to /usr/local/bin on ${target.name}.`,
  });
}

async function requireLocalProgram(name: string): Promise<string> {
  const file = await findProgram(name);
  if (file !== undefined) return file;
  throw new RecoverError('recover.no-tool', `there is no program ${name} on this machine`, {
    advice: '--etcdutl names an executable file on this machine. With --ssh it is copied to the hosts.',
  });
}

async function uploadTool(
  { operations }: Target,
  name: string,
  bytes: AsyncIterable<Uint8Array>,
): Promise<string> {
  // The name has a prefix, so that an upload for the wrong platform cannot replace a working program.
  const uploadDestinationPath = await operations.placeTool(`uploaded-${name}`);
  await sendFile(bytes, [{ host: operations, file: uploadDestinationPath }], { mode: 0o700 });
  return uploadDestinationPath;
}
