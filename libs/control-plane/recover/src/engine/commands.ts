/* The commands that the engine suggests. */
import { type CommandOptions, suggestCommand } from '@etcd-kloset/errors';
import { type Journal, parseJournalPlan } from '../host/journal.ts';
import { type Session } from './session.ts';

/**
 * Returns the operator's `recover` command, with the snapshot id and revision of this restore point and with
 * `extraOptions` added.
 */
export function suggestRecoverCommandForPoint(
  { options, repeatedOptions }: Session,
  { snapshot, revision }: { readonly snapshot: string; readonly revision: number | undefined },
  extraOptions: CommandOptions['recover'] = {},
): string {
  if (options.recoveryPlan !== undefined)
    return suggestCommand('recover', [], { ...repeatedOptions, ...extraOptions });
  return suggestCommand('recover', [snapshot], { revision, ...repeatedOptions, ...extraOptions });
}

/** Returns the command that begins the same recovery again. */
export function suggestRecoveryOfJournal(session: Session, journal: Journal): string {
  const { way, choices } = journal;
  return way === 'member'
    ? suggestRecoveryFromMember(session, choices.cluster)
    : suggestRecoverCommandForPoint(session, {
        snapshot: parseJournalPlan(journal).snapshot,
        revision: choices.revision,
      });
}

/** Without SSH, a temporary store serves only this host, so an API key can recover only a single-member cluster. */
export function suggestRecoveryFromMember(
  { repeatedOptions, storeOptions, isLocal }: Session,
  cluster: string | undefined,
): string {
  return suggestCommand('recover', [], {
    fromMember: true,
    ...repeatedOptions,
    ...(isLocal && storeOptions.api !== undefined && { dropOtherMembers: true, initialCluster: undefined }),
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
  const { ssh, apiServers, member, sshProgram, hostRoot } = repeatedOptions;
  return suggestCommand('recover', [], { ssh, apiServers, ...options, member, sshProgram, hostRoot });
}
