import { type StatusOptions } from '@etcd-kloset/catalog';
import { type Invocation } from '../commands/command.ts';
import { type statusOptions } from '../commands/status.ts';

type PolicyOption = 'cluster' | 'maxAge' | 'warnAge' | 'maxLag' | 'requireDrill' | 'ignoreNamespace';

export function toStatusPolicy(
  options: Pick<Invocation<typeof statusOptions>['options'], PolicyOption>,
  now: Date,
): StatusOptions {
  return {
    cluster: options.cluster,
    now,
    rpoMs: options.maxAge,
    warnAgeMs: options.warnAge,
    maxLagMs: options.maxLag,
    maxDrillAgeMs: options.requireDrill,
    ignoreNamespaces: options.ignoreNamespace,
  };
}
