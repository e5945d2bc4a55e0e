import { KlosetError, type KlosetErrorOptions } from '@etcd-kloset/errors';

export type PlatformErrorCode =
  /** The configuration file does not exist at the given path. */
  | 'config.not-found'
  /** The configuration file cannot be read. */
  | 'config.unreadable'
  /** The configuration is invalid. `problems` lists each error with its position. */
  | 'config.invalid'
  /** The address for health and metrics cannot be listened on. */
  | 'ops.cannot-listen'
  /** The API's address cannot be listened on. */
  | 'api.cannot-listen'
  /** A store that the configuration does not name. */
  | 'store.unknown'
  /** The store at this URL is not the expected one. */
  | 'store.changed'
  /** A copy from one store to another that the configuration does not ask for. */
  | 'copy.not-wanted'
  /** The snapshot was replicated, but a part of the change log, a journal entry, a pin or a key file was not. */
  | 'copy.incomplete'
  /** A retrieval job that the API did not authenticate. */
  | 'thaw.not-authentic'
  /** A replication target has different keys than its source. */
  | 'store.other-keys'
  /** The store did not answer in time. */
  | 'store.hangs'
  /** The store failed its health check, so the service is not ready. */
  | 'store.unhealthy'
  /** No configured key of the store allows this operation. */
  | 'store.no-key'
  /** A cluster that neither the configuration nor any store knows. */
  | 'cluster.unknown'
  /** The storage refuses to return the cluster's definition. */
  | 'cluster.unreadable'
  /** A cluster of this name already exists. */
  | 'cluster.exists'
  /** The cluster definition has changed since the caller read it. */
  | 'cluster.conflict'
  /** The cluster is defined in the configuration file, so the API cannot change it. */
  | 'cluster.in-configuration'
  /** The definition is invalid. `problems` lists each error. */
  | 'cluster.invalid'
  /** A change that would send stored credentials to another destination; `problems` names the fields to enter again. */
  | 'cluster.credentials-required'
  /** Stored credentials or attachments that this service cannot decrypt or verify. */
  | 'credentials.unreadable'
  /** A cluster cannot move to another store. */
  | 'cluster.other-store'
  /** The cluster's definition has `portForward`. It needs the manifest of the join job. */
  | 'join.outdated'
  /** The jobs of a majority of the cluster's members have not joined. */
  | 'join.waiting'
  /** A key for signing definitions is invalid, or does not match its public key. */
  | 'definitions.bad-key'
  /** A definition or a maintenance order must be signed, but there is no signing key. */
  | 'definitions.no-key'
  /** A maintenance order that the API did not sign. */
  | 'order.not-authentic'
  /** A secret file is missing or unreadable. */
  | 'secret.unreadable'
  /** A cluster definition names a file outside the folder for secrets. */
  | 'secret.outside-folder'
  /** The configuration has no webhook of that name. */
  | 'webhook.unknown'
  /** The API key is missing or unknown. */
  | 'auth.unauthenticated'
  /** The caller lacks the required role. */
  | 'auth.role-needed'
  /** The caller may not see this cluster. It is reported as not existing. */
  | 'auth.not-visible';

/** One validation error. It never includes the value, which may be a secret. */
export interface Problem {
  /** Such as `stores.main.url`. Empty for the whole document. */
  readonly path: string;
  /** The position in the file, counted from 1. */
  readonly line?: number;
  readonly column?: number;
  /** A sentence that describes the error. */
  readonly message: string;
}

interface PlatformErrorOptions extends KlosetErrorOptions {
  readonly problems?: readonly Problem[];
}

export class PlatformError extends KlosetError<PlatformErrorCode> {
  readonly problems: readonly Problem[];

  constructor(code: PlatformErrorCode, message: string, options: PlatformErrorOptions = {}) {
    super(code, message, options);
    this.problems = options.problems ?? [];
  }
}

/** Advice for services that were given a writer key for a single cluster. */
export const WIDER_KEY_NEEDED =
  'Give the services a writer key for all clusters. Create one with `etcd-kloset keys writer` without --cluster.';

/** Limits the output, because an unrelated file that was given by mistake can have an error on every line. */
const MAX_PROBLEMS_SHOWN = 20;

/** All mistakes in one error, in the order of the file. */
export function invalidConfigurationError(
  file: string | undefined,
  problems: readonly Problem[],
): PlatformError {
  const sortedProblems = [...problems].sort(
    (a, b) => (a.line ?? 0) - (b.line ?? 0) || (a.column ?? 0) - (b.column ?? 0),
  );
  const subject = file === undefined ? 'The configuration' : `The configuration ${file}`;
  const mistakeCountText = sortedProblems.length === 1 ? 'a mistake' : `${sortedProblems.length} mistakes`;
  const shownProblemLines = sortedProblems.slice(0, MAX_PROBLEMS_SHOWN).map(formatProblem);
  if (sortedProblems.length > MAX_PROBLEMS_SHOWN)
    shownProblemLines.push(`and ${sortedProblems.length - MAX_PROBLEMS_SHOWN} more`);
  return new PlatformError(
    'config.invalid',
    [`${subject} has ${mistakeCountText}:`, ...shownProblemLines.map((line) => `  ${line}`)].join('\n'),
    {
      advice: 'docs/reference/configuration.md explains every key.',
      context: { file, problems: sortedProblems.length },
      problems: sortedProblems,
    },
  );
}

/** One line: where, and what is wrong. */
export function formatProblem({ path, line, column, message }: Problem): string {
  const locationText = line === undefined ? '' : `line ${line}, column ${column ?? 1}: `;
  return `${locationText}${path === '' ? '' : `${path} `}${message}`;
}
