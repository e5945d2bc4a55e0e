import { parseKey } from '@etcd-kloset/inspect';
import { UsageError } from '../usage-error.ts';

interface PrefixInvocation {
  /** PREFIX, if given, is the last argument. */
  readonly arguments: readonly string[];
  readonly options: { readonly prefix: boolean | undefined };
}

/**
 * Parses the PREFIX argument that selects one tenant's keys. Without `--prefix`, `/tenant-a` always means the
 * folder `/tenant-a/`, so that it never matches `/tenant-ab`.
 *
 * @param argumentIndex the index of PREFIX among the arguments
 * @throws UsageError
 */
export function parsePrefixArgument(
  { arguments: positionalArguments, options }: PrefixInvocation,
  argumentIndex = 0,
): Uint8Array | undefined {
  const prefixArgument = positionalArguments[argumentIndex];
  if (prefixArgument === undefined) {
    if (options.prefix === true)
      throw new UsageError('--prefix needs a PREFIX argument.', 'Give one, such as /tenant-a/.');
    return undefined;
  }
  return parseKey(
    options.prefix === true || prefixArgument.endsWith('/') ? prefixArgument : `${prefixArgument}/`,
  );
}
