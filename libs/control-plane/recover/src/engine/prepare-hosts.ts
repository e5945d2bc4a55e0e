/* Everything that a confirmed recovery can try before its first step. A failure here leaves the cluster as it was. */
import { type AttachedFile } from '@etcd-kloset/restore';
import { listPodImages } from '../host/attached-pods.ts';
import { runOnAll } from '../run-on-all.ts';
import { type PlannedApiServer } from './api-server-hosts.ts';
import { type AttachedFiles } from './attached-files.ts';
import { type Participant } from './participants.ts';
import { requireImage } from './provide-tools.ts';
import { type Recovery } from './recovery-phases.ts';
import { type Session } from './session.ts';
import { selectManifestsAndKubeletConfig } from './upgrade-rollback.ts';

export async function prepareHosts(
  session: Session,
  { participants, attachedFiles }: Pick<Recovery, 'participants' | 'attachedFiles'>,
  apiServers: readonly PlannedApiServer[],
): Promise<void> {
  await runOnAll(session, [...participants, ...apiServers], async (host) => {
    for (const image of listPodImages(await readNewManifests(host, attachedFiles)))
      await requireImage(host, image);
  });
  // Programs inside etcd's container disappear when it stops, so they are copied now.
  await runOnAll(session, participants, async (participant) => {
    if (participant.installTools === undefined) return;
    participant.journal = { ...participant.journal, tools: await participant.installTools() };
    participant.installTools = undefined;
  });
}

/** Returns attached files that include every manifest which the recovery has yet to give to the host. */
async function readNewManifests(
  host: Participant | PlannedApiServer,
  attachedFiles: AttachedFiles,
): Promise<readonly AttachedFile[]> {
  if (!('journal' in host))
    return host.state.newHost === undefined
      ? []
      : ((await attachedFiles.readHostFiles('newest'))?.files ?? []);
  const { done, newHost, replacedFiles } = host.journal;
  if (done.includes('files')) return [];
  if (newHost !== undefined) return (await attachedFiles.readMemberFiles())?.files ?? [];
  return replacedFiles === undefined
    ? []
    : selectManifestsAndKubeletConfig((await attachedFiles.readHostFiles('earlier'))!.files);
}
