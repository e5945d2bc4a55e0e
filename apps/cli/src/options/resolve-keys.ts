import { type Options } from './option.ts';
import { type Environment, type ResolvedOptions } from './resolve-options.ts';

/** The key modules are loaded only if a key is given, to keep startup fast. */
export async function resolveKeyCommandAndRoles(
  resolved: ResolvedOptions<Options>,
  environment: Environment,
  signal: AbortSignal,
): Promise<ResolvedOptions<Options>> {
  if (resolved.values['api'] !== undefined) return resolved;
  const optionsWithKeys =
    resolved.values['keyCommand'] === undefined
      ? resolved
      : await (await import('../store/key-command.ts')).addKeysFromCommand(resolved, environment, signal);
  const isGiven = (key: string): boolean =>
    ((optionsWithKeys.values[key] ?? []) as readonly string[]).length > 0;
  return isGiven('keyFile') || isGiven('toKeyFile')
    ? (await import('../store/detect-key-file-roles.ts')).assignKeyRoles(optionsWithKeys)
    : optionsWithKeys;
}
