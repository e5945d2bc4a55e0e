import {
  createOwnerRing,
  type Credential,
  issueMaintenanceCredential,
  issueWriterCredential,
  type KeyRing,
  type MasterBundle,
} from '@etcd-kloset/kloset';

/** The operator's keys. The hosts get keys for their own cluster that are derived from them. */
export interface SetupKeys {
  /** The strongest of the keys. */
  readonly ring: KeyRing;
  readonly writer: Credential | undefined;
  readonly maintenance: Credential | undefined;
}

export function deriveSetupKeys(bundle: MasterBundle): SetupKeys {
  return {
    ring: createOwnerRing(bundle),
    writer: issueWriterCredential(bundle),
    maintenance: issueMaintenanceCredential(bundle),
  };
}
