/* Decides whether a command uses the store or the API. */
import { UsageError } from '../usage-error.ts';
import { toFlagName } from './option.ts';
import type { Source } from './resolve-options.ts';

/** The API replaces these options. */
const STORE_OPTIONS = ['store', 'keyFile', 'keyCommand', 'passphraseFile'];

/** No store has such an address. */
export function isApiAddress(address: string | undefined): boolean {
  return /^https?:/.test(address ?? '');
}

/**
 * The command line decides. If only the environment names both, the store applies, because it does not depend on the services.
 *
 * @throws UsageError if the command line mixes the two
 */
export function usesApi(sourceOf: (option: string) => Source): boolean {
  const apiSource = sourceOf('api');
  if (apiSource === 'default' || (apiSource === 'environment' && sourceOf('store') !== 'default'))
    return false;
  const typedOption = STORE_OPTIONS.find((name) => sourceOf(name) === 'command line');
  if (typedOption === undefined) return true;
  if (apiSource === 'environment') return false;
  throw new UsageError(
    `${toFlagName(typedOption)} and --api exclude each other.`,
    'Give the store and its key, or the API and an API key.',
  );
}

export function needsStoreError(command: string): UsageError {
  return new UsageError(
    `\`${command}\` does not work through the API.`,
    'It needs --store, and a key of the store. Use the console if it has this action, or ask the platform team.',
  );
}
