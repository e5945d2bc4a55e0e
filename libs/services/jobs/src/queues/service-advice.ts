/** The libraries word their advice for the command line. These are the fields and settings that the services have instead. */
const SETTINGS_BY_FLAG: Readonly<Record<string, string>> = {
  '--endpoints': 'endpoints',
  '--user': 'auth.user',
  '--password': 'credentials.password',
  '--cacert': 'credentials.ca',
  '--cert': 'credentials.cert',
  '--key': 'credentials.key',
  '--attach': 'attachments',
  '--spool-dir': 'limits.spoolFolder',
  '--temp-dir': 'limits.spoolFolder',
  '--etcd': 'workers.drill.etcd',
  '--etcdutl': 'workers.drill.etcdutl',
  '--probe': 'workers.drill.probe',
};

/** Rewords an error's advice for a user of the services. A quoted command keeps its flags. */
export function toServiceAdvice(advice: string): string {
  return (
    advice
      // The services have no setting for this timeout.
      .replace(' To wait longer, raise --command-timeout.', '')
      .replaceAll(/`[^`]*`|--[a-z-]+/g, (match) =>
        Object.hasOwn(SETTINGS_BY_FLAG, match) ? SETTINGS_BY_FLAG[match]! : match,
      )
  );
}
