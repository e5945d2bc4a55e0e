/**
 * Confirms a cluster's open incidents with the command line, as a script must: it lists them, and then names them.
 *
 * @param runJson runs a command for the cluster, and returns its JSON document
 */
export async function confirmOpenIncidents(runJson: (...words: string[]) => Promise<unknown>): Promise<void> {
  const { open } = (await runJson('confirm', '--dry-run')) as { open: { id: string }[] };
  if (open.length > 0) await runJson('confirm', ...open.map(({ id }) => id), '--yes');
}
