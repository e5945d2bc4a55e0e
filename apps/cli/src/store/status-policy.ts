import { type StatusOptions } from '@etcd-kloset/health';
import { type Invocation } from '../commands/command.ts';
import { type statusOptions } from '../commands/status.ts';
import { toRoutineDeletions } from './routine-deletions.ts';

type PolicyOption =
  | 'cluster'
  | 'maxAge'
  | 'warnAge'
  | 'maxLag'
  | 'requireDrill'
  | 'warnDrill'
  | 'ignoreNamespace'
  | 'ignorePrefix';

const DRILL_REMEDY =
  'Only a test restore reveals a lost owner key. With the store and the key of the recovery sheet, run ' +
  '`etcd-kloset drill` or `etcd-kloset recover --rehearse --ssh SPARE`.';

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
    warnDrillAgeMs: options.warnDrill,
    drillRemedy: DRILL_REMEDY,
    routineDeletions: toRoutineDeletions(options),
  };
}
