import { cpSync, mkdtempSync } from 'node:fs';
import path from 'node:path';
import { PassThrough } from 'node:stream';
import { describeWith, EtcdCluster, requireEtcd, temporaryFolder } from '@etcd-kloset/testing';
import { runCommandLine } from './run.ts';
import { findCommands } from './testing/printed-commands.ts';

const folder = temporaryFolder();
const at = (name: string): string => path.join(folder, name);

await describeWith(requireEtcd(), 'confirm', () => {
  const [owner, maintenance, writer] = ['owner', 'maintenance', 'writer'].map((role) => [
    '--key-file',
    at(`${role}.key`),
  ]) as [string[], string[], string[]];
  let store = at('template');
  let lastGoodId: string;

  /** Asserts the exit code, and returns all output. @param answer is typed into a terminal */
  async function run(code: number, words: readonly string[], answer?: string): Promise<string> {
    const stream = Object.assign(new PassThrough(), { isTTY: answer !== undefined });
    const stdin = Object.assign(new PassThrough(), { isTTY: answer !== undefined });
    let output = '';
    stream.on('data', (chunk) => {
      output += String(chunk);
      if (String(chunk).includes('Type yes')) stdin.write(`${answer!}\n`);
    });
    const environment = { XDG_STATE_HOME: at('state'), ETCD_KLOSET_STORE: store, NO_COLOR: '1' };
    const { signal } = new AbortController();
    const actualCode = await runCommandLine(words, {
      stdin,
      stdout: stream,
      stderr: stream,
      environment,
      signal,
    });
    if (actualCode !== code) throw new Error(`${words.join(' ')} ended with ${actualCode}: ${output}`);
    return output;
  }

  async function backUp(etcd: EtcdCluster, code = 0): Promise<string> {
    const output = await run(code, [
      'backup',
      ...writer,
      '--cluster',
      'prod',
      '--endpoints',
      etcd.endpoints[0]!,
    ]);
    return /snapshot (\S+) of prod/.exec(output)![1]!;
  }

  async function listOpen(key: readonly string[]): Promise<Record<string, string>> {
    const { open } = JSON.parse(await run(0, ['confirm', ...key, '--dry-run', '--json'])) as {
      open: { id: string; effect: string }[];
    };
    return Object.fromEntries(open.map(({ id, effect }) => [id, effect]));
  }
  const findId = async (kind: string): Promise<string> =>
    Object.keys(await listOpen(owner)).find((id) => id.startsWith(kind))!;

  beforeAll(async () => {
    await run(0, ['init', store, '--generate-identity', at('owner.key')]);
    await run(0, ['keys', 'maintenance', ...owner, '--output', at('maintenance.key')]);
    await run(0, ['keys', 'writer', ...owner, '--output', at('writer.key')]);
    const etcd = await EtcdCluster.start();
    try {
      const client = await etcd.createClient();
      await client.txn(Array.from({ length: 30 }, (_, index) => ({ key: `/app/${index}`, value: 'x' })));
      lastGoodId = await backUp(etcd);
      await run(0, ['policy', 'set', ...owner, '--keep-last', '1', '--yes']);
      await client.delete('/app/', '/app0');
      await backUp(etcd);
    } finally {
      await etcd.stop();
    }
  });

  beforeEach(() => {
    store = mkdtempSync(at('store-'));
    cpSync(at('template'), store, { recursive: true, preserveTimestamps: true });
  });

  it('lists the incidents, previews what retention then removes, and changes nothing without the answer yes', async () => {
    const output = await run(1, ['confirm', ...owner], 'no');
    expect(output).toMatch(/deletion\/[^]*30 keys under \/app\/ were deleted[^]*key-loss\//);
    expect(output).toMatch(new RegExp(`THIS REMOVES 1 of 2 snapshots[^]*${lastGoodId}`));
    await run(1, ['status', ...writer]);

    await run(0, ['confirm', ...owner], 'yes');
    await run(0, ['status', ...writer]);
    expect(await run(0, ['forget', ...maintenance])).toContain('kept 1 snapshot, forgot 1');
    expect(await run(0, ['confirm', ...owner])).toContain('prod has no open incident');
  });

  it("ends the alarm with a host's key, but releases nothing until the owner runs the printed command", async () => {
    const printed = findCommands(await run(1, ['status', ...writer])).find(
      ({ words }) => words[0] === 'confirm',
    )!;
    expect(await run(0, [...printed.words, ...maintenance, '--yes'])).toContain('this removes no snapshot');
    await run(0, ['status', ...writer]);
    expect(Object.values(await listOpen(maintenance))).toEqual(['none']);
    expect(await run(1, ['confirm', ...maintenance], 'yes')).toContain('this key cannot confirm key-loss/');

    const held = await run(0, ['forget', ...maintenance]);
    expect(held).toContain('forgot 0');
    expect(await run(0, [...findCommands(held)[0]!.words, ...owner, '--yes'])).toContain(
      'THIS REMOVES 1 of 2',
    );
    expect(await run(0, ['forget', ...maintenance])).toContain('forgot 1');
  });

  it('needs the ids for an unattended confirmation, and accepts them a second time', async () => {
    const refusal = await run(2, ['confirm', ...owner, '--yes']);
    expect(await run(1, ['confirm', 'key-loss/unknown', ...owner, '--yes'])).toContain(
      'no open incident with',
    );
    const mistypedId = (await findId('deletion/')).replace(/\/\d+\/0#/, '/1/0#');
    expect(await run(1, ['confirm', mistypedId, ...owner, '--yes'])).toContain('no open incident with');
    expect(Object.keys(await listOpen(owner))).toHaveLength(2);

    const words = [...findCommands(refusal)[0]!.words, ...owner];
    await run(0, words);
    await run(0, words);
    expect(await listOpen(owner)).toEqual({});
  });

  it('confirms a violation only with the owner key, and only if it is named', async () => {
    await run(1, ['prune', ...maintenance, '--keep-change-log', '0']);
    const violationId = await findId('violation/');
    await run(1, ['confirm', violationId, ...maintenance, '--yes']);
    expect(await run(0, ['confirm', await findId('key-loss/'), ...owner, '--yes'])).toContain(
      `${violationId} is still open`,
    );
    expect(await listOpen(owner)).toEqual({ [violationId]: 'close' });

    await run(1, ['prune', ...maintenance]);
    await run(0, ['confirm', violationId, ...owner, '--yes']);
    await run(0, ['status', ...writer]);
  });

  it('fails if more keys are gone than the named id counts', async () => {
    const earlierId = (await findId('deletion/')).replace('#30', '#5');
    expect(await run(1, ['confirm', earlierId, ...writer, '--yes'])).toMatch(/#30#most is still open/);
  });

  it('gives the name to a rebuilt cluster', async () => {
    const rebuilt = await EtcdCluster.start();
    try {
      await rebuilt.etcdctl(['put', '/other', 'data']);
      await backUp(rebuilt, 3);
      const { words } = findCommands(await run(1, ['status', ...owner])).find(
        (each) => each.words[0] === 'confirm',
      )!;
      expect(await run(0, words, 'yes')).toContain('take a backup');
      expect(await run(1, ['status', ...writer])).toContain('has no backup since its confirmation');
      const refusal = await run(1, ['restore', 'latest', ...owner, '--output', `${store}.early.db`]);
      expect(refusal).toContain('latest works again after its next backup');
      expect(findCommands(refusal).map(({ words }) => words[0])).toEqual(['restore']);
      await backUp(rebuilt);
      await run(0, ['status', ...writer]);
    } finally {
      await rebuilt.stop();
    }
    await run(0, ['restore', 'latest', ...owner, '--output', `${store}.db`]);
    expect(await listOpen(owner)).toEqual({});
  });
});
