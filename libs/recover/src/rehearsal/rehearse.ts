import { UsageError } from '@etcd-kloset/errors';

export function rehearseRecovery(): Promise<0 | 1> {
  throw new UsageError('This build cannot rehearse a recovery.', 'Run `etcd-kloset drill`.');
}
