import { cpSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { PassThrough } from 'node:stream';
import { describeWith, EtcdCluster, requireEtcd, temporaryFolder } from '@etcd-kloset/testing';
import { runCommandLine } from './run.ts';
import { findCommands } from './testing/printed-commands.ts';

const folder = temporaryFolder();
const CONSENT = ['--cluster', 'prod', '--yes'];
const at = (name: string): string => path.join(folder, name);

await describeWith(requireEtcd(), "a store with the owner's policy", () => {
  const owner = ['--key-file', at('owner.key')];
  const host = ['--key-file', at('maintenance.key')];
  let store = at('template');
  let oldestId: string;

  /** Asserts the exit code, and returns all output. */
  async function run(code: number, ...words: string[]): Promise<string> {
    const stream = new PassThrough();
    let output = '';
    stream.on('data', (chunk) => (output += String(chunk)));
    const environment = { XDG_STATE_HOME: at('state'), ETCD_KLOSET_STORE: store };
    const { signal } = new AbortController();
    const actualCode = await runCommandLine(words, { stdout: stream, stderr: stream, environment, signal });
    if (actualCode !== code) throw new Error(`${words.join(' ')} ended with ${actualCode}: ${output}`);
    return output;
  }

  beforeAll(async () => {
    await run(0, 'init', store, '--generate-identity', at('owner.key'));
    const etcd = await EtcdCluster.start();
    try {
      const backup = ['backup', ...owner, '--cluster', 'prod', '--endpoints', etcd.endpoints[0]!];
      oldestId = /snapshot (\S+) of prod/.exec(await run(0, ...backup))![1]!;
      await run(0, ...backup);
    } finally {
      await etcd.stop();
    }
    await run(0, 'keys', 'maintenance', ...owner, '--output', at('maintenance.key'));
    for (const count of ['1', '50']) await run(0, 'policy', 'set', ...owner, '--keep-last', count, '--yes');
  });

  beforeEach(() => {
    store = mkdtempSync(at('store-'));
    cpSync(at('template'), store, { recursive: true, preserveTimestamps: true });
  });

  function corruptNewestPolicy(): void {
    const names = readdirSync(store, { recursive: true, encoding: 'utf8' }).sort();
    const file = path.join(
      store,
      names.findLast((name) => name.includes('-policy-'))!,
    );
    rmSync(file);
    writeFileSync(file, 'corrupt');
  }

  it('keeps a corrupt policy entry in a repair until the owner has replaced it', async () => {
    corruptNewestPolicy();
    expect(await run(1, 'repair', ...owner, '--yes')).toContain('It may hold the current policy');
    expect(await run(1, 'forget', ...host)).toContain('forgot 0');
    await run(0, 'policy', 'set', ...owner, '--keep-last', '50', '--yes');
    await run(0, 'repair', ...owner, '--yes');
    await run(0, 'check', ...owner);
  });

  it.each(['reverse', 'set'])(
    'shows in `policy %s` what a return to an older policy removes',
    async (verb) => {
      corruptNewestPolicy();
      expect(await run(0, 'policy', verb, ...owner, '--yes')).toMatch(
        /--keep-last 1\n[^]*THIS REMOVES 1 of 2/,
      );
    },
  );

  it('stops reporting a prune that a settled violation had stopped', async () => {
    expect(await run(1, 'forget', oldestId, '--prune', ...host, ...CONSENT)).toContain('violation');
    await run(0, 'policy', 'reverse', ...owner, '--yes');
    expect(await run(0, 'status', ...host)).not.toContain('violation');
  });

  it('deletes nothing at first under a mistaken policy, and lists the snapshots again after its correction', async () => {
    expect(await run(0, 'policy', 'set', ...owner, '--keep-last', '1', '--yes')).toContain(
      `THIS REMOVES 1 of 2 snapshots when retention runs next:\n    ${oldestId}`,
    );
    expect(await run(0, 'forget', '--prune', ...host)).toContain(
      `${oldestId} is forgotten but not deleted: kept by a policy that applied within the last 48 hours`,
    );
    expect(await run(0, 'snapshots', ...host)).not.toContain(oldestId);

    expect(await run(0, 'policy', 'set', ...owner, '--keep-last', '10', '--yes')).toContain(
      'this restores 1 forgotten snapshot',
    );
    expect(await run(0, 'snapshots', ...host)).toContain(oldestId);
    expect(await run(0, 'forget', '--prune', ...host)).toContain('kept 2 snapshots, forgot 0');
    await run(0, 'restore', oldestId, ...owner, '--output', `${store}.db`);
    await run(0, 'status', ...host);
  });

  it.each([
    ['rules', () => '--keep-last=1'],
    ['an id', () => oldestId],
  ])(
    'is overruled with %s only by name and with a confirmation, and that can be undone',
    async (_, select) => {
      const forget = ['forget', select(), '--prune', ...owner];
      expect(await run(2, ...forget, '--yes')).toContain('the stored policy of prod keeps');
      expect(await run(1, ...forget, '--cluster', 'prod')).toMatch(
        new RegExp(`THIS REMOVES 1 snapshot that the policy keeps:\\n +${oldestId}[^]*--yes`),
      );
      expect(await run(0, 'snapshots', ...host)).toContain(oldestId);

      const output = await run(0, ...forget, ...CONSENT);
      expect(output).toContain(`${oldestId} is forgotten but not deleted`);
      await run(0, 'forget', '--prune', ...host);
      expect(await run(0, 'snapshots', ...host)).not.toContain(oldestId);
      const { words } = findCommands(output)[0]!;
      expect(await run(0, ...words)).toContain(`no longer forgotten: ${oldestId}`);
      expect(await run(0, ...words)).toContain('no longer forgotten: none');
      await run(0, 'restore', oldestId, ...owner, '--output', `${store}.db`);
      await run(0, 'status', ...host);
    },
  );

  it('prints the command that names the cluster', async () => {
    const refusal = await run(2, 'forget', '--keep-last', '1', '--prune', '--yes', ...owner);
    expect(await run(0, ...findCommands(refusal).at(-1)!.words)).toContain(`${oldestId} is forgotten`);
  });

  it('prints the command that unpins a snapshot', async () => {
    const forget = ['forget', oldestId, '--prune', ...owner, ...CONSENT];
    await run(0, 'pin', oldestId, ...owner);
    await run(0, ...findCommands(await run(1, ...forget)).at(-1)!.words);
    await run(0, ...forget);
  });

  it('prints the backup that a second cluster needs before its policy', async () => {
    const setPolicy = ['policy', 'set', ...owner, '--keep-last', '5', '--yes'];
    const { words } = findCommands(await run(1, ...setPolicy, '--cluster', 'staging')).at(-1)!;
    const etcd = await EtcdCluster.start();
    try {
      await run(0, ...words, '--endpoints', etcd.endpoints[0]!);
    } finally {
      await etcd.stop();
    }
    expect(await run(0, ...findCommands(await run(2, ...setPolicy)).at(-1)!.words)).toContain('staging');
  });

  it('asks for nothing if the rules keep what the policy keeps', async () => {
    expect(await run(0, 'forget', '--keep-last', '2', '--prune', ...owner)).toContain('forgot 0');
  });

  it.each([[['prune']], [['forget', '--prune']]])(
    'keeps its recovery window against %j in a store that has space',
    async (command) => {
      const words = [...command, '--keep-change-log', '1d', ...owner];
      expect(await run(2, ...words)).toContain('--cluster');
      expect(await run(1, ...words, '--cluster', 'prod')).toContain('from 7d to 1d');
      expect(await run(1, ...words, ...CONSENT)).toContain('the change log was kept for 7d');
      await run(0, 'policy', 'set', '--keep-change-log', '1d', ...owner, '--yes');
      await run(0, ...words);
    },
  );

  it('announces a violation in a dry run', async () => {
    for (const selection of [oldestId, '--keep-last=1']) {
      expect(await run(0, 'forget', selection, '--dry-run', ...host)).toContain('would violate');
      expect(await run(0, 'forget', selection, '--dry-run', ...owner)).not.toContain('would violate');
    }
  });

  it('keeps its pins in a copy with other keys, until they are removed there', async () => {
    const target = ['--store', at('new'), '--key-file', at('new.key')];
    const copy = (key: string, code = 0) =>
      run(code, 'copy', ...owner, '--to', at('new'), '--to-key-file', at(key));
    await run(0, 'pin', oldestId, ...owner);
    await run(0, 'init', at('new'), '--generate-identity', at('new.key'));
    await run(0, 'keys', 'writer', ...target, '--output', at('writer.key'));
    expect(await copy('writer.key', 5)).toContain('pinned only in the source');
    await copy('new.key');
    expect(await run(0, 'snapshots', ...target)).toContain('pinned');
    await copy('writer.key');
    await run(0, 'pin', '--undo', oldestId, ...target);
    await copy('new.key');
    expect(await run(0, 'snapshots', ...target)).not.toContain('pinned');
  });
});
