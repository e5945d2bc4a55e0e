import { type EtcdConnection } from '@etcd-kloset/etcd';
import { type EtcdAccess } from '@etcd-kloset/kubernetes';
import { type Report } from '../output/report.ts';
import { readPassword } from '../store/etcd-connection.ts';

export interface JobContext {
  readonly report: Report;
  readonly signal: AbortSignal;
}

export async function loadEtcdConnectionSettings(
  { auth, ...settingsWithoutAuth }: EtcdAccess,
  { report }: JobContext,
): Promise<EtcdConnection> {
  if (auth === undefined) return settingsWithoutAuth;
  return {
    ...settingsWithoutAuth,
    auth: { user: auth.user, password: await readPassword(auth.passwordFile, report) },
  };
}
