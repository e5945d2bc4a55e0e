/** The variable that says that this process runs under `nohup`. */
export const NOHUP_VARIABLE = 'ETCD_KLOSET_NOHUP';

/**
 * Returns the `spawn` options for a child that must outlive a hangup if this process does. A shell hangs up a job's whole
 * process group, and Node does not pass an ignored signal on to its children, so the child gets a group of its own.
 */
export function getNohupSpawnOptions(): { readonly detached: boolean } {
  return { detached: process.env[NOHUP_VARIABLE] === '1' };
}
