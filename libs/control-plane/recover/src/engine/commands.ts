/* The commands that the engine suggests. */
import { type CommandOptions, suggestCommand } from '@etcd-kloset/errors';
import { type RestorePlan } from '@etcd-kloset/restore-plan';
import { type Session } from './session.ts';

/**
 * Returns the operator's `recover` command, with the snapshot id and revision of this restore point and with
 * `extraOptions` added.
 */
export function suggestRecoverCommandForPoint(
  { options, repeatedOptions }: Session,
  { snapshot, revision }: RestorePlan,
  extraOptions: CommandOptions['recover'] = {},
): string {
  if (options.recoveryPlan !== undefined)
    return suggestCommand('recover', [], { ...repeatedOptions, ...extraOptions });
  return suggestCommand('recover', [snapshot.summary.id], { revision, ...repeatedOptions, ...extraOptions });
}

export function suggestRecoveryFromMember({ repeatedOptions }: Session, cluster: string | undefined): string {
  return suggestCommand('recover', [], {
    fromMember: true,
    ...repeatedOptions,
    asOf: undefined,
    restoreManifests: undefined,
    cluster,
  });
}

/** Returns a command for the same hosts, without the store and the choices of a recovery. */
export function suggestRecoverForSameHosts(
  { repeatedOptions }: Session,
  options: CommandOptions['recover'],
): string {
  const { ssh, apiServers, sshProgram, hostRoot } = repeatedOptions;
  return suggestCommand('recover', [], { ssh, apiServers, ...options, sshProgram, hostRoot });
}
