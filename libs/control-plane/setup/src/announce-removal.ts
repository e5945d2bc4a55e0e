import path from 'node:path';
import { CONFIG_FILES } from '@etcd-kloset/hosts';
import { type HostContext } from '@etcd-kloset/recover';
import { parseHostSettings } from './host-settings.ts';
import { runTrial, type TrialRequest } from './run-program.ts';
import { getStateFolderName, listTasks } from './units.ts';

/** Takes this host off the roster, and resolves its own alerts. A failure is only a warning, because its credentials may be revoked. */
export async function announceRemoval(context: HostContext, config: TrialRequest['config']): Promise<void> {
  if (parseHostSettings(config[CONFIG_FILES.settings])?.role !== 'member') return;
  const stateFolders = listTasks('member').map((task) =>
    path.join(context.hostFileSystem.root, 'var/lib', getStateFolderName(task)),
  );
  const { ok } = await runTrial(context, { config, words: ['run-unit', 'leave'], stateFolders });
  if (ok) return;
  context.report.warn(
    'this host could not report its removal to the store or a channel. Close any of its alerts that are still open. The other hosts may still count it as installed. If they report that it has left the cluster, run `etcd-kloset confirm` on one of them',
  );
}
