import { allCommands, shownCommands } from './commands/all-commands.ts';
import { toFlagName } from './options/option.ts';
import { listBooleanFlags, resolveOptions, normalizeBooleanFlags } from './options/resolve-options.ts';
import { buildProgram } from './program.ts';

/** Parses a command line as `run` does, and returns the option values without running the command. */
async function parse(
  line: string,
  environment: Record<string, string> = {},
): Promise<Record<string, unknown>> {
  let values = {};
  const words = normalizeBooleanFlags(line.split(' '), listBooleanFlags(allCommands));
  const output = { writeOut: () => undefined, writeErr: () => undefined, columns: 120 };
  await buildProgram(
    (definition, given) => {
      ({ values } = resolveOptions(definition.options, given, { ETCD_KLOSET_STORE: 's', ...environment }));
      return Promise.resolve();
    },
    output,
    words,
  ).parseAsync(words, { from: 'user' });
  return values;
}

async function help(command: string): Promise<string> {
  let text = '';
  const output = { writeOut: (more: string) => (text += more), writeErr: () => undefined, columns: 120 };
  const words = [...command.split(' '), '--help'];
  const printed = buildProgram(() => Promise.resolve(), output, words).parseAsync(words, { from: 'user' });
  await expect(printed).rejects.toMatchObject({ exitCode: 0 });
  return text;
}

it.each([
  ['follow --interval 999ms', 'is less than 1s'],
  ['follow --hash-interval 1s', 'is less than 10s'],
  ['setup --interval 999ms', 'is less than 1s'],
  ['setup --interval 2m', 'is more than 1m'],
])('%s is refused', async (line, message) => {
  await expect(parse(line)).rejects.toThrow(message);
});

it.each(['follow', 'setup'])('%s accepts an interval of one second', async (command) => {
  expect((await parse(`${command} --interval 1s`))['interval']).toBe(1000);
});

describe('former option names', () => {
  it.each([
    ['backup', '--store-patience 2s', 'retryTimeout', 2000],
    ['init', '--store-patience 2s', 'retryTimeout', 2000],
    ['copy --to t', '--store-patience 2s', 'retryTimeout', 2000],
    ['restore latest', '--plan', 'thawPlan', true],
    ['restore latest', '--incomplete', 'allowIncomplete', true],
    ['init', '--like other', 'copyKeysFrom', 'other'],
    ['backup', '--followed', 'verifyChangeLog', true],
    ['follow', '--every 10s', 'interval', 10_000],
    ['forget', '--every 1h', 'backupInterval', 3_600_000],
    ['prune', '--keep-followed 0', 'keepChangeLog', 0],
    ['status', '--max-behind 5m', 'maxLag', 300_000],
    ['check', '--put-back', 'undelete', true],
    ['check', '--all-within 1d', 'readAllWithin', 86_400_000],
    ['check', '--no-note', 'saveReport', false],
    ['check', '--note=false', 'saveReport', false],
    ['get latest k', '--as json', 'format', 'json'],
    ['get latest k', '--anew volumes --recreate addresses', 'recreate', ['volumes', 'addresses']],
    ['diff a b', '--noise', 'includeNoise', true],
    ['write-back latest k', '--go-on 2026', 'resume', '2026'],
    ['write-back latest k', '--delete-others', 'deleteExtra', true],
    ['write-back latest k', '--into-cluster c', 'targetCluster', 'c'],
    ['write-back latest k', '--write-past-the-api-server', 'bypassApiServer', true],
    ['keys rotate', '--shut-out carol', 'revoke', ['carol']],
    ['recover', '--alone', 'dropOtherMembers', true],
  ])('`%s %s` still sets the option %s', async (command, flags, key, value) => {
    expect((await parse(`${command} ${flags}`))[key]).toEqual(value);
    expect((await parse(command))[key]).not.toEqual(value);
  });

  it.each([
    ['backup', 'ETCD_KLOSET_STORE_PATIENCE', '2s', 'retryTimeout', 2000],
    ['backup', 'ETCD_KLOSET_FOLLOWED', 'true', 'verifyChangeLog', true],
    ['follow', 'ETCD_KLOSET_EVERY', '10s', 'interval', 10_000],
    ['forget', 'ETCD_KLOSET_EVERY', '1h', 'backupInterval', 3_600_000],
    ['prune', 'ETCD_KLOSET_KEEP_FOLLOWED', '1d', 'keepChangeLog', 86_400_000],
  ])('`%s` still reads the variable %s', async (command, variable, text, key, value) => {
    expect((await parse(command, { [variable]: text }))[key]).toBe(value);
  });

  it('rank below the new variable in the environment, and above it on the command line', async () => {
    const environment = { ETCD_KLOSET_STORE_PATIENCE: '1s', ETCD_KLOSET_RETRY_TIMEOUT: '2s' };
    expect(await parse('backup', environment)).toMatchObject({ retryTimeout: 2000 });
    expect(await parse('backup --store-patience 3s', environment)).toMatchObject({ retryTimeout: 3000 });
  });

  it('do not let the environment confirm a risky action', async () => {
    const environment = { ETCD_KLOSET_DELETE_OTHERS: 'true', ETCD_KLOSET_DELETE_EXTRA: 'true' };
    expect((await parse('write-back latest k', environment))['deleteExtra']).toBeUndefined();
  });

  it.each(shownCommands)('are absent from the help of $name', async ({ name, options }) => {
    const flags = (await help(name)).match(/--[a-z-]+/g);
    for (const alias of Object.values(options).flatMap(({ aliases }) => aliases))
      expect(flags).not.toContain(toFlagName(alias));
  });
});

describe('the help of a command', () => {
  it("lists the command's own options first, and the shared options in groups", async () => {
    const text = await help('follow');
    expect(text.match(/^\S.*:$/gm)).toEqual([
      'Options:',
      'Store options:',
      'Key options:',
      'etcd connection options:',
      'Cache and temporary file options:',
      'Output options:',
      'Examples:',
    ]);
    expect(text).toMatch(/^Options:\n {2}--interval /m);
  });

  it.each([
    [
      'recover',
      [
        'Options for a recovery from your workstation: --ssh',
        'Options for a recovery on this host, without --ssh: --recovery-plan',
        'Options that select another mode: --rehearse',
        'Options that choose what is restored: --revision',
        'Options for the plan and its confirmation: --dry-run',
        'Options for the final checks, and for --check: --require-checks',
        'Options that override what is detected on a host: --distribution',
        'Store options: --store',
        'Key options: --key-file',
        'API options: --api',
        'Cache and temporary file options: --cache-dir',
        'Output options: --json',
      ],
    ],
    [
      'setup',
      [
        'Options for all modes that work on hosts: --ssh',
        'Options for installing or changing the backups: --heartbeat',
        'Options for installing or changing retention: --allow-delete',
        'Options for installing with --endpoints: --endpoints',
        'Options for adding a host from a join file: --write-join-file',
        'Options that select another mode: --check',
        'Store options: --store',
        'Key options: --key-file',
        'Output options: --json',
      ],
    ],
  ])('groups every option of %s by mode', async (command, headingsWithFirstFlag) => {
    // An option without a group would add the heading "Options".
    const groups = (await help(command)).matchAll(/^(\S.*:)\n {2}(?:-\w, )?(--[a-z-]+)/gm);
    expect(Array.from(groups, ([, heading, flag]) => `${heading!} ${flag!}`)).toEqual(headingsWithFirstFlag);
  });

  it('does not take the headings of `recover` along with its options', async () => {
    expect((await help('clusters add')).match(/^Options.*:$/gm)).toEqual(['Options:']);
  });

  it('names the options that have no environment variable', async () => {
    expect(await help('confirm')).toMatch(/Command line only:\s+--yes\./);
  });
});
