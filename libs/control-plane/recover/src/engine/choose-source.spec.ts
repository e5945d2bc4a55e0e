import { type SnapshotSummary } from '@etcd-kloset/kloset';
import { type RestorePlan } from '@etcd-kloset/restore-plan';
import { type MemberState } from '../host/inspect-host.ts';
import { chooseRecoverySource, listMemberAlarmAndAuthWarnings, type SourceChoice } from './choose-source.ts';

const data = { revision: 1_000_144_705, writtenAt: new Date('2026-12-20T10:05:00Z') };
const summary = { id: '7f3a9c', time: '2026-12-20T10:00:00Z', revision: 144_725, proof: 'proven' };

async function menu(differences: object | undefined, others: readonly string[] = []): Promise<string> {
  const explanations: string[] = [];
  const asked = chooseRecoverySource({
    requestedSource: undefined,
    diagnosis: [],
    state: { data, differences, cluster: undefined } as unknown as SourceChoice['state'],
    summary: summary as unknown as SnapshotSummary,
    point: {
      snapshot: { summary },
      time: new Date(summary.time),
      verification: { status: 'verified' },
    } as RestorePlan,
    silentMembers: others,
    commands: { member: 'recover --from-member', snapshot: 'recover 7f3a9c' },
    ask: undefined,
    explain: (text) => explanations.push(text),
  });
  await expect(asked).rejects.toMatchObject({ code: 'recover.not-agreed' });
  return explanations.join('\n');
}

describe('the comparison of the member with the snapshot', () => {
  it('counts keys, because a bumped revision can make the older data look newer', async () => {
    const text = await menu({ onlyHere: 0, onlyThere: 20, changed: 1 });
    expect(text).toContain('the snapshot has 20 keys that this member lacks');
    expect(text).toContain('Later writes are lost: 1 key changed in 5m 00s');
    expect(await menu({ onlyHere: 0, onlyThere: 0, changed: 0 })).toContain(
      "It contains all of this member's data",
    );
  });

  it('suggests --drop-other-members when other members do not answer', async () => {
    expect(await menu(undefined, ['b', 'c'])).toContain(
      'If b and c are permanently lost, add --drop-other-members',
    );
    expect(await menu(undefined)).not.toContain('--drop-other-members');
  });
});

describe('an etcd that serves below the revision of its snapshot', () => {
  const explanations: string[] = [];
  const choice = {
    state: { data: { ...data, revision: 364 }, cluster: { quorum: true, members: [] } },
    summary,
    point: { snapshot: { summary } },
    diagnosis: [],
    commands: { snapshot: 'recover 7f3a9c' },
    explain: (text: string) => explanations.push(text),
  } as unknown as SourceChoice;

  it('is reported as data loss, and an interactive recovery chooses the snapshot', async () => {
    expect(await chooseRecoverySource({ ...choice, ask: () => Promise.resolve('') })).toBe('snapshot');
    expect(explanations).toEqual([expect.stringContaining('it started empty after the snapshot')]);
  });

  it('is not overwritten by a script that names no snapshot', async () => {
    await expect(chooseRecoverySource(choice)).rejects.toMatchObject({
      advice: 'Recover the newest stored write: recover 7f3a9c',
    });
  });
});

it('a cluster that serves with all its data is rolled back only if the command names a restore point', async () => {
  const choice = {
    state: { data, cluster: { quorum: true, members: [] } },
    summary,
    point: { snapshot: { summary }, time: new Date(summary.time), verification: { status: 'verified' } },
    silentMembers: [],
    diagnosis: [],
    commands: { snapshot: 'recover 7f3a9c' },
    ask: () => Promise.resolve('snapshot'),
    explain: () => undefined,
  } as unknown as SourceChoice;
  await expect(chooseRecoverySource(choice)).rejects.toThrow('this cluster is serving');
  expect(await chooseRecoverySource({ ...choice, requestedSource: 'snapshot' })).toBe('snapshot');
});

it('the choice of a source warns about the alarms that a running etcd reports, and otherwise about those in its data', () => {
  const state = { alarms: [{ memberId: '0', alarm: 'NOSPACE' }], authEnabled: false };
  const readWarnings = (cluster: object | undefined): string =>
    listMemberAlarmAndAuthWarnings({ data: { state }, cluster } as unknown as MemberState).join('\n');
  expect(readWarnings({ alarms: [{ memberId: '0', type: 'CORRUPT' }] })).toMatch(
    /^the member contains the alarm CORRUPT/,
  );
  expect(readWarnings({ alarms: [] })).toBe('');
  for (const silent of [undefined, { alarms: undefined }]) expect(readWarnings(silent)).toContain('NOSPACE');
});
