/* The `recover` commands that the engine suggests. */
import { type CommandOptions, suggestCommand } from '@etcd-kloset/errors';
import { type RestorePoint } from './restore-point.ts';
import { type Session } from './session.ts';

/** Returns the operator's command with this restore point, named exactly, and with further options. */
export function suggestRecoveryTo(
  { options, repeatedOptions }: Session,
  { snapshot, revision }: RestorePoint,
  more: CommandOptions['recover'] = {},
): string {
  if (options.recoveryPlan !== undefined)
    return suggestCommand('recover', [], { ...repeatedOptions, ...more });
  return suggestCommand('recover', [snapshot.summary.id], { revision, ...repeatedOptions, ...more });
}

export function suggestRecoveryFromMember({ repeatedOptions }: Session, cluster: string | undefined): string {
  return suggestCommand('recover', [], {
    fromMember: true,
    ...repeatedOptions,
    restoreManifests: undefined,
    cluster,
  });
}

/** Returns a command for the same hosts, without the store and the choices of a recovery. */
export function suggestForSameHosts(
  { repeatedOptions }: Session,
  options: CommandOptions['recover'],
): string {
  const { ssh, sshProgram, hostRoot } = repeatedOptions;
  return suggestCommand('recover', [], { ssh, ...options, sshProgram, hostRoot });
}
