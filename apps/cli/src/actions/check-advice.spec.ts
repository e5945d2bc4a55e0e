import { type CheckProblem } from '@etcd-kloset/kloset';
import { listRepairSteps } from './check-advice.ts';

const problem = (changes: Partial<CheckProblem>): CheckProblem => ({
  object: 'clusters/a/chunks/b',
  kind: 'chunk',
  cluster: 'a',
  problem: 'rotten',
  message: '',
  neededBy: ['s1', 's2'],
  ...changes,
});
const stepsFor = (changes: Partial<CheckProblem>, isNoted = true): string =>
  listRepairSteps({ problems: [problem(changes)], noted: [] }, '/srv/it', isNoted).join('\n');

describe('the advice for a damaged store', () => {
  it('is to back up first, and then to repair the older snapshots', () => {
    expect(stepsFor({})).toMatch(
      /^Back up the cluster now.*\nThen repair 2 older snapshots: `etcd-kloset repair --store \/srv\/it --key-file FILE`, with --from COPY/,
    );
  });

  it('starts with the repair if a backup would not store the object again', () => {
    expect(stepsFor({ kind: 'snapshot', neededBy: ['s1'] })).toMatch(/^Repair 1 snapshot: /);
  });

  it('starts with a check with a key if the damage is invisible in a listing and was not recorded', () => {
    expect(stepsFor({}, false)).toMatch(
      /^Record the damage.*etcd-kloset check --store \/srv\/it --key-file FILE\nBack/,
    );
    expect(stepsFor({ problem: 'missing' }, false)).toMatch(/^Back(.|\n)* check with a key/);
    expect(stepsFor({ problem: 'missing' })).not.toContain('with a key');
  });

  it('speaks of lost revisions for a damaged segment, but not for a damaged index', () => {
    const prefix = `followed/${'a'.repeat(32)}`;
    const stepsForObject = (id: string) =>
      stepsFor({ kind: 'followed', object: `${prefix}/${id}`, neededBy: [] });
    expect(stepsForObject('20261228t161335639z-86710380')).toMatch(/^The revisions in the damaged/);
    expect(stepsForObject('0-index/20261228t161500000z-15-8cb06ef7')).toMatch(/^Remove the damaged indexes/);
  });

  it('is to use a copy for damaged key files, and to inspect the disk for unreadable objects', () => {
    expect(stepsFor({ kind: 'key', neededBy: [] })).toMatch(
      /^The damaged objects can be restored from a copy/,
    );
    expect(stepsFor({ problem: 'unreadable' })).toMatch(/^Inspect the disk/);
  });

  it('is to restore kloset.json by hand, because `copy` does not transfer it', () => {
    const steps = stepsFor({ object: 'kloset.json', kind: 'store', cluster: undefined });
    expect(steps).toMatch(/^Restore kloset\.json /);
    expect(steps).not.toContain('etcd-kloset copy');
  });

  it('is to back up and repair if change-log segments are damaged', () => {
    const changeLogProblem = { object: 'followed/a/b', kind: 'followed', neededBy: [] } as const;
    expect(stepsFor(changeLogProblem)).toMatch(
      /^The revisions in the damaged change-log segments .*: etcd-kloset repair --store \/srv\/it --key-file FILE$/,
    );
    expect(
      listRepairSteps({ problems: [problem({}), problem(changeLogProblem)], noted: [] }, '/srv/it', true),
    ).toHaveLength(3);
  });

  it('is empty if the message of the problem already has advice', () => {
    expect(stepsFor({ problem: 'endangered' })).toBe('');
  });

  it('recommends --undelete once, and after tampering only for a mistake', () => {
    const problems = [problem({ problem: 'overwritten' }), problem({ problem: 'deleted' })];
    expect(listRepairSteps({ problems, noted: [] }, '/srv/it', true)).toEqual([
      'Restore the objects from their older versions: etcd-kloset check --store /srv/it --undelete',
    ]);
    const tampered = { problems: [...problems, problem({})], noted: [], tamperedSince: new Date(0) };
    expect(listRepairSteps(tampered, '/srv/it', true)).toEqual([
      expect.stringMatching(/^Revoke .* --as-of and a time before 1970/),
      expect.stringMatching(/^Only if your own team .* --undelete$/),
    ]);
  });
});
