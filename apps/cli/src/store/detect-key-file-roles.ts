import { type KeyRole, needsOwnerError, detectKeyFileRole, describeRole } from '@etcd-kloset/kloset';
import { type Options } from '../options/option.ts';
import { type ResolvedOptions, type Source } from '../options/resolve-options.ts';
import { UsageError } from '../usage-error.ts';

/** The options that accept any type of key, and the role-specific options that the commands read. */
const KEYS = [
  { any: 'keyFile', owner: 'identityFile', writer: 'writerKeyFile', keeper: 'keeperKeyFile' },
  { any: 'toKeyFile', owner: 'toIdentityFile', writer: 'toWriterKeyFile', keeper: undefined },
] as const;

/**
 * Detects the role of each `--key-file` and assigns the file to the option for that role. It takes
 * precedence over a key of that role from another variable.
 *
 * @throws UsageError; KlosetStoreError `key.*`
 */
export async function assignKeyRoles(
  resolvedOptions: ResolvedOptions<Options>,
): Promise<ResolvedOptions<Options>> {
  const values: Record<string, unknown> = { ...resolvedOptions.values };
  const newSourceByOptionName = new Map<string, Source>();
  for (const { any: anyRoleOption, ...optionByRole } of KEYS) {
    const anyRoleOptionSource = resolvedOptions.sourceOf(anyRoleOption);
    const filesByRole = new Map<KeyRole, string[]>();
    for (const file of (values[anyRoleOption] ?? []) as readonly string[]) {
      const role = await detectKeyFileRole(file).catch((error: unknown): KeyRole => {
        if (anyRoleOptionSource === 'command line') throw error;
        // An unreadable file from the environment fails only when it is used. `recover --undo`, for example,
        // needs no key.
        return 'owner';
      });
      filesByRole.set(role, [...(filesByRole.get(role) ?? []), file]);
    }
    for (const [role, filesOfRole] of filesByRole) {
      const roleOptionName = optionByRole[role];
      if (roleOptionName === undefined || !(roleOptionName in values)) {
        // Ignore an unusable key if it comes from the environment or is one of several, because it may be meant for
        // other commands.
        if (filesByRole.size > 1 || anyRoleOptionSource !== 'command line') continue;
        if (anyRoleOption === 'keyFile') throw needsOwnerError(role);
        throw new UsageError(
          `${filesOfRole[0]} is a ${describeRole(role)} key, which cannot back up: give a writer key or the owner key.`,
        );
      }
      if (role !== 'owner' && filesOfRole.length > 1) {
        throw new UsageError(
          `Two ${describeRole(role)} keys are given, ${filesOfRole[0]} and ${filesOfRole[1]}: give only one.`,
        );
      }
      values[roleOptionName] = role === 'owner' ? filesOfRole : filesOfRole[0];
      newSourceByOptionName.set(roleOptionName, anyRoleOptionSource);
    }
  }
  return {
    values,
    sourceOf: (name) => newSourceByOptionName.get(name) ?? resolvedOptions.sourceOf(name),
  };
}
