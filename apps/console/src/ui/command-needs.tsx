import { useIsLimitedToClusters } from '../api/session.ts';

/** Says who can run a command. The API has decided whether it reads the backups through the API or from the store. */
export function CommandNeeds({ command }: { readonly command: string }) {
  const isTeam = useIsLimitedToClusters();
  if (command.includes(' --api '))
    return (
      <>
        The command line needs an API key with the operator role, in <code>ETCD_KLOSET_API_KEY</code>.
      </>
    );
  return isTeam
    ? 'The platform team runs the command line, with the store’s credentials and the owner key.'
    : 'The command line needs the store’s credentials and the owner key.';
}
