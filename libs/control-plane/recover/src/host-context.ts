import { type EtcdConnection } from '@etcd-kloset/etcd';
import { type HostFiles, type Variables } from '@etcd-kloset/hosts';

/** The messages of code that runs on a host. With SSH they are sent to the operator's machine. */
export interface HostReport {
  readonly note: (sentence: string) => void;
  readonly warn: (sentence: string) => void;
  /** Names what the host is waiting for. It is printed only if the wait is long. */
  readonly waitingFor: (subject: string) => void;
}

/** Interprets the variables of a host's configuration as the commands on that host do. */
export type ConnectionBuilder = (
  variables: Variables,
  report: Pick<HostReport, 'warn'>,
) => Promise<EtcdConnection>;

/** The context passed to code that runs on a host. It never includes the store or a key. */
export interface HostContext {
  readonly hostFileSystem: HostFiles;
  readonly report: HostReport;
  readonly signal: AbortSignal;
  readonly buildConnection: ConnectionBuilder;
  /** Prompts the operator. Only the local host can, and only in a terminal. */
  readonly ask?: ((question: string) => Promise<string>) | undefined;
  /** Returns a number that keeps changing while the operator's machine is connected. */
  readonly readHeartbeat?: () => number;
}
