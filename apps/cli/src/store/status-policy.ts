import { type StatusOptions } from '@etcd-kloset/health';
import { type Invocation } from '../commands/command.ts';
import { type statusOptions } from '../commands/status.ts';
import { toRoutineDeletions } from './routine-deletions.ts';
import { DURATION_SETTINGS, mapLimits } from '@etcd-kloset/kloset/policy-settings';
import type { limitOptions } from '../options/policy-options.ts';

type PolicyOption = 'cluster' | keyof typeof limitOptions | 'ignoreNamespace' | 'ignorePrefix';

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
    ...mapLimits((name) => options[DURATION_SETTINGS[name].option]),
    drillRemedy: DRILL_REMEDY,
    routineDeletions: toRoutineDeletions(options),
  };
}
