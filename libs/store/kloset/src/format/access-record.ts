import * as z from 'zod';

export const accessSchema = z.object({
  action: z.string(),
  /** The command or request, for people. A writer key can read it, so it never contains etcd keys or values. */
  detail: z.string(),
  snapshot: z.string().optional(),
  revision: z.number().optional(),
  /** The UIDs of the Kubernetes objects that a revert has deleted. */
  deletedUids: z.array(z.string()).optional(),
  /** The id of the etcd cluster that a recovery creates. */
  recoveredEtcdCluster: z.string().optional(),
  /** The id of the etcd cluster that a recovery had created, and that `recover --undo` has discarded. */
  undoneEtcdCluster: z.string().optional(),
  /** The id that the entries of one command share, if it used the API. The first of them opened the session. */
  session: z.string().optional(),
});

export interface AccessRecord extends z.infer<typeof accessSchema> {
  /** Readers also accept other actions, which a later release may add. */
  action: 'download' | 'read' | 'restore' | 'recover' | 'delete' | 'ticket' | 'task' | 'cluster' | 'keys';
}
