/* Version 0.2 wrote this store with real etcd servers, and then restored the wrong data from each cluster, or missed its damage. */
import { chmodSync, cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { type CommandResult, runCommand } from './support/command.ts';

const RELEASED = path.resolve(import.meta.dirname, '../released/histories');
const expected = JSON.parse(readFileSync(path.join(RELEASED, 'expected.json'), 'utf8')) as Record<
  'timeBeforeImport' | 'timeBeforeDataLoss' | 'middleSegment',
  string
>;

describe('the histories that version 0.2 stored', () => {
  let folder: string;

  beforeEach(() => {
    folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-released-'));
    cpSync(RELEASED, folder, { recursive: true });
    chmodSync(path.join(folder, 'identity.txt'), 0o600);
  });
  afterEach(() => rmSync(folder, { recursive: true, force: true }));

  const run = (cluster: string, ...args: string[]): Promise<CommandResult> =>
    runCommand([
      ...args,
      '--store',
      path.join(folder, 'store'),
      '--key-file',
      path.join(folder, 'identity.txt'),
      '--cluster',
      cluster,
    ]);
  const get = (cluster: string, ...point: string[]): Promise<CommandResult> =>
    run(cluster, 'get', 'latest', 'k', ...point);
  const runOfferedCommand = (refusal: string): Promise<CommandResult> =>
    runCommand(/^ {2}etcd-kloset (.*)\n$/m.exec(refusal)![1]!.split(' '));

  /** Runs a repair that must exit with 5 after a loss, and otherwise with 0. @returns the losses that it reports */
  async function repair(...options: string[]): Promise<string[]> {
    const { code, stdout } = await run('lost-segment', 'repair', ...options, '--yes', '--json');
    const { losses } = JSON.parse(stdout) as { losses: { text: string }[] };
    expect(code).toBe(losses.length === 0 ? 0 : 5);
    return losses.map(({ text }) => text);
  }

  // The follower was paused during five writes, a backup, and a rollback to before them. Revision 5 is the first write after that.
  it('keep a rollback apart that the follower missed', async () => {
    expect(await get('missed-rollback', '--time', 'now')).toMatchObject({ stdout: 'after-rollback' });
    expect(await get('missed-rollback', '--revision', '5')).toMatchObject({ stdout: 'after-rollback' });
    expect(await get('missed-rollback')).toMatchObject({ stdout: 'after-rollback' });
  });

  it('do not let an imported file hide newer writes', async () => {
    expect(await get('imported', '--time', 'now')).toMatchObject({ stdout: 'newest' });
    expect(await get('imported', '--time', expected.timeBeforeImport)).toMatchObject({ stdout: 'second' });
  });

  it('name a data loss, and restore the writes before it', async () => {
    const { code, stderr } = await get('data-loss', '--time', 'now');
    expect([code, stderr]).toEqual([1, expect.stringContaining('etcd lost its data')]);
    expect(await runOfferedCommand(stderr)).toMatchObject({ code: 0, stdout: 'last' });
    expect(await get('data-loss', '--time', expected.timeBeforeDataLoss)).toMatchObject({ stdout: 'first' });
  });

  it('report a lost segment, and repair it from a copy', async () => {
    expect(await run('lost-segment', 'check')).toMatchObject({ code: 0 });
    const copy = path.join(folder, 'copy');
    cpSync(path.join(folder, 'store'), copy, { recursive: true });
    rmSync(path.join(folder, 'store', expected.middleSegment));
    expect(await run('lost-segment', 'check')).toMatchObject({ code: 1 });
    const { code, stderr } = await get('lost-segment');
    expect([code, stderr]).toEqual([1, expect.stringContaining('cannot be restored')]);
    expect(await runOfferedCommand(stderr)).toMatchObject({ code: 0, stdout: 'one' });
    const diff = await run('lost-segment', 'diff', 'latest@2', 'latest');
    expect(diff.code).toBe(2);
    expect(await runOfferedCommand(diff.stderr)).toMatchObject({
      code: 1,
      stdout: expect.stringContaining('+one') as string,
    });
    expect(await repair('--from', copy)).toEqual([]);
    expect(await get('lost-segment', '--time', 'now')).toMatchObject({ stdout: 'three' });
  });

  it('name the revisions of a lost segment in every repair, until a copy has restored them', async () => {
    rmSync(path.join(folder, 'store', expected.middleSegment));
    const losses = await repair();
    expect(losses).toEqual([expect.stringMatching(/^the change log has lost revision/)]);
    expect(await repair()).toEqual(losses);
    expect((await run('lost-segment', 'check')).stdout).toContain('in a gap cannot be restored');
    const copy = path.join(folder, 'copy');
    cpSync(path.join(RELEASED, 'store'), copy, { recursive: true });
    expect(await repair('--from', copy)).toEqual([]);
  });

  it('name a corrupt last segment as a loss when the repair deletes it', async () => {
    const changeLog = path.dirname(path.join(folder, 'store', expected.middleSegment));
    const id = readdirSync(changeLog).sort().at(-1)!;
    writeFileSync(path.join(changeLog, id), readFileSync(path.join(changeLog, id)).fill(0, 100));
    expect(await repair('--read-all')).toEqual([expect.stringContaining(id)]);
  });
});
