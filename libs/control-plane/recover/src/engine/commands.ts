/* The commands that the engine suggests. */
import { UsageError, type CommandOptions, suggestCommand } from '@etcd-kloset/errors';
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

/** The member's data becomes a snapshot. An API key cannot store one, so its holder creates a local store for that. */
export function suggestRecoveryFromMember(
  { repeatedOptions, storeOptions }: Session,
  cluster: string | undefined,
): string {
  const options = {
    fromMember: true,
    ...repeatedOptions,
    asOf: undefined,
    restoreManifests: undefined,
    cluster,
  };
  if (storeOptions.api === undefined) return suggestCommand('recover', [], options);
  const [store, keyFile] = ['./member-data', './member-data.key'];
  const withoutApi = {
    ...options,
    api: undefined,
    apiKeyFile: undefined,
    storeId: undefined,
    store,
    keyFile,
  };
  return `${suggestCommand('init', [store], { generateIdentity: keyFile })} ; ${suggestCommand('recover', [], withoutApi)}`;
}

/** @throws UsageError if the command uses the API */
export function requireStoreForMemberData(session: Session): void {
  if (session.storeOptions.api === undefined) return;
  throw new UsageError(
    "A recovery from a member stores that member's data as a snapshot, which an API key cannot do.",
    `No host was changed. Use a local store for it: ${suggestRecoveryFromMember(session, session.options.cluster)}`,
  );
}

/** Returns a command for the same hosts, without the store and the choices of a recovery. */
export function suggestRecoverForSameHosts(
  { repeatedOptions }: Session,
  options: CommandOptions['recover'],
): string {
  const { ssh, apiServers, member, sshProgram, hostRoot } = repeatedOptions;
  return suggestCommand('recover', [], { ssh, apiServers, ...options, member, sshProgram, hostRoot });
}
