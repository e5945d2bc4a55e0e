import { KlosetError } from '@etcd-kloset/errors';

type SetupErrorCode =
  /** A host has no systemd or no etcd that `setup` supports. */
  | 'setup.unsupported-host'
  /** The hosts do not fit together, or have something that `setup` must not replace. */
  | 'setup.conflict'
  /** The hosts would have no credentials that work with the store. */
  | 'setup.no-credentials'
  | 'setup.not-agreed'
  | 'setup.not-installed'
  | 'setup.host-failed';

export class SetupError extends KlosetError<SetupErrorCode> {}
