/** The command did a part of its work, or its result lacks data that the user asked for. */
export const PARTIAL_SUCCESS = 5;

/** The meaning of each exit code, for the help and the CLI reference. */
export const EXIT_CODES: readonly (readonly [code: string, meaning: string])[] = [
  ['0', 'Success.'],
  ['1', 'Failure. For `diff`: the two states differ.'],
  ['2', 'Invalid usage. For `diff`: any failure.'],
  ['3', 'The snapshot is stored, but it is unverified, follows a data loss, or differs from the change log.'],
  ['4', 'Objects must first be retrieved from cold storage (see `--thaw`).'],
  ['5', 'Partial success: some data was skipped or is lost, or could not be decrypted, decoded or restored.'],
  ['129, 130, 143', 'Interrupted by SIGHUP, SIGINT or SIGTERM. Under nohup, a hangup is ignored.'],
];
