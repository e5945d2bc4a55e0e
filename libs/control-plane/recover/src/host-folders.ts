/** The folder on a host for the journal and the recovery plan. */
export const STATE_FOLDER = '/var/lib/etcd-kloset';

/** Where programs are copied to on a host: into the first of these folders that has space and is not mounted `noexec`. */
export const PROGRAM_FOLDERS = [STATE_FOLDER, '/opt/etcd-kloset-recovery'] as const;

/** Where `setup` and the packages install the program. */
export const INSTALLED_PROGRAM_FOLDERS = {
  setup: '/opt/etcd-kloset',
  package: '/usr/lib/etcd-kloset',
} as const;

/** An upper bound for the size of the unpacked program. */
export const PROGRAM_BYTES = 200_000_000;

/** The space that must remain free after a program is copied. The disk is often etcd's, which fails when it is full. */
export const RESERVED_BYTES = 256_000_000;
