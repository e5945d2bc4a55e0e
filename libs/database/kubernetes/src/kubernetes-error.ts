import { KlosetError } from '@etcd-kloset/errors';

type KubernetesErrorCode =
  /** A value is encrypted, and none of the given keys decrypts it. */
  | 'value.encrypted'
  /** A file is not an EncryptionConfiguration, or contains an invalid key. */
  | 'encryption-config.bad'
  /** An object name is invalid, such as `deployment/web/x`. */
  | 'name.bad';

export class KubernetesError extends KlosetError<KubernetesErrorCode> {}
