/** The meaning of each exit code, for the help and the CLI reference. */
export const EXIT_CODES: readonly (readonly [code: string, meaning: string])[] = [
  ['0', 'Success.'],
  ['1', 'Failure. For `diff`: the two states differ.'],
  ['2', 'Invalid usage. For `diff`: any failure.'],
  ['3', 'The snapshot is stored, but the members disagree with each other or with the change log.'],
  ['4', 'Objects must first be retrieved from cold storage (see `--thaw`).'],
  ['5', 'Partial success: some keys or objects were skipped, or could not be decrypted or restored.'],
  ['129, 130, 143', 'Interrupted by SIGHUP, SIGINT or SIGTERM. Under nohup, a hangup is ignored.'],
];
