import { KlosetError } from '@etcd-kloset/errors';

type SetupErrorCode =
  /** A host has no systemd or no etcd that `setup` supports. */
  | 'setup.unsupported-host'
  /** The hosts do not fit together, or have something that `setup` must not replace. */
  | 'setup.conflict'
  /** The hosts would have no credentials that work with the store. */
  | 'setup.no-credentials'
  /** The operator did not confirm the plan, or a risk that it has. */
  | 'setup.not-agreed'
  /** The host has no installation, or its settings file is corrupt. */
  | 'setup.not-installed'
  /** A step of the installation failed on a host. */
  | 'setup.host-failed';

export class SetupError extends KlosetError<SetupErrorCode> {}
