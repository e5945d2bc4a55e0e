import { ADDRESS_FORMS } from '@etcd-kloset/storage/backends';
import { type CommandDefinition } from './commands/command.ts';
import { EXIT_CODES } from './commands/exit-codes.ts';
import {
  isSharedGroup,
  toFlagName,
  type Option,
  type OptionGroup,
  type Options,
  SHARED_GROUPS,
} from './options/option.ts';
import { PROGRAM } from './version.ts';

export const PROGRAM_SUMMARY =
  'Backup and disaster recovery for etcd: verified, encrypted, deduplicated, with point-in-time recovery.';

export function formatOptionGroupHeading(group: OptionGroup | undefined): string {
  return isSharedGroup(group) ? `${group} options` : (group ?? 'Options');
}

/** Sorts options for display: the command's own options first, as they are declared, then the shared groups. */
export function sortByGroup(options: Options): [string, Option<unknown>][] {
  const rankOptionGroup = ({ group }: Option<unknown>): number =>
    isSharedGroup(group) ? SHARED_GROUPS.indexOf(group) : -1;
  return Object.entries(options).sort(([, a], [, b]) => rankOptionGroup(a) - rankOptionGroup(b));
}

/** Returns the summary of a command as a sentence, followed by its details. Each paragraph is one line. */
export function describeCommand({ about, details }: Pick<CommandDefinition, 'about' | 'details'>): string {
  const paragraphs = details?.split('\n\n').map((paragraph) => paragraph.replaceAll('\n', ' ')) ?? [];
  return [`${about.slice(0, 1).toUpperCase()}${about.slice(1)}.`, ...paragraphs].join('\n\n');
}

export function describeOption({
  about,
  kind,
  fallback,
  alsoEnv: extraEnvVariableNames,
  required,
}: Option<unknown>): string {
  const notes = [
    ...(kind === 'list' ? ['repeatable'] : []),
    ...(required ? ['required'] : []),
    ...describeDefault(fallback),
    ...extraEnvVariableNames.slice(0, 1),
  ];
  if (notes.length === 0) return about;
  // If the description already ends with text in parentheses, the notes are appended inside those parentheses.
  return `${about.endsWith(')') ? `${about.slice(0, -1)}; ` : `${about} (`}${notes.join('; ')})`;
}

function describeDefault(value: unknown): string[] {
  if (typeof value === 'string') return [`default: ${value}`];
  return Array.isArray(value) && value.length > 0 ? [`default: ${value.join(',')}`] : [];
}

/** Explains the environment variables of a command once, instead of repeating one on every line. */
export function describeEnvironmentVariables(options: Options): string {
  const optionEntries = Object.entries(options);
  if (optionEntries.length === 0) return '';
  const commandLineOnlyFlags = optionEntries
    .filter(([, { commandLineOnly }]) => commandLineOnly)
    .map(([key]) => toFlagName(key));
  const variableNamingNote =
    'Options can also be set in the environment: --key-file is ETCD_KLOSET_KEY_FILE.';
  return commandLineOnlyFlags.length === 0
    ? variableNamingNote
    : `${variableNamingNote} Command line only: ${commandLineOnlyFlags.join(', ')}.`;
}

export function formatExamples({ examples }: CommandDefinition, indent: string): string {
  return examples
    .map(
      ({ what: exampleDescription, line }) => `${indent}# ${exampleDescription}\n${indent}${PROGRAM} ${line}`,
    )
    .join('\n\n');
}

/** The text below the list of commands in `etcd-kloset --help`. */
export function formatProgramFooter(): string {
  return `
Run \`${PROGRAM} help COMMAND\` for the options of a command.
Run \`${PROGRAM} completion bash\` (or zsh, fish) to set up shell completion.

To name a snapshot, give \`latest\`, its id or a prefix of its id.
A store is ${ADDRESS_FORMS}. Its credentials come from
the same variables, files and agents that the AWS, Azure and SSH tools use.
Options can also be set in the environment: --key-file is ETCD_KLOSET_KEY_FILE.
Separate list items with commas. A command that needs a store and names none
reads /etc/etcd-kloset, or the folder in ETCD_KLOSET_HOST_CONFIG.

Exit codes:
${EXIT_CODES.map(([code, description]) => `  ${code.padEnd(15)}${description}`).join('\n')}

Examples:
  # protect a cluster: install backups, retention and monitoring on its hosts
  ${PROGRAM} setup --ssh cp1,cp2,cp3 --store s3://etcd-backups/prod

  # recover that cluster to its newest stored write, after you confirm a plan
  ${PROGRAM} recover latest --ssh cp1,cp2,cp3 --store s3://etcd-backups/prod --key-file identity.txt

  # without setup: create a store, and a writer key for the machine that takes the backups
  ${PROGRAM} init /srv/backups/etcd --generate-identity ~/etcd-backups.key
  ${PROGRAM} keys writer --store /srv/backups/etcd --key-file ~/etcd-backups.key --output writer.key

  # back up, list the snapshots, and restore
  ${PROGRAM} backup --store /srv/backups/etcd --cluster prod --key-file writer.key --endpoints 10.0.0.1:2379
  ${PROGRAM} snapshots --store /srv/backups/etcd --key-file writer.key
  ${PROGRAM} restore latest --store /srv/backups/etcd --key-file ~/etcd-backups.key --output snapshot.db`;
}
