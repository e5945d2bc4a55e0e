import { chooseSourceMember } from './choose-source-member.ts';
import { type Participant } from './participants.ts';
import { type Session } from './session.ts';

/** A stopped member's revision and the hash of its rows, or why its data cannot be read. */
type Data = readonly [revision: number, hash: number] | string;

const TRUNCATED = 'the database is truncated';

async function choose(members: readonly Data[]): Promise<{ source: string; warnings: string[] }> {
  const participants = members.map((data, at) => ({
    name: `cp${at + 1}`,
    journal: {},
    operations: {
      inspectMember: () =>
        Promise.resolve({
          data: typeof data === 'string' ? data : { revision: data[0], oldestRows: ['first row'] },
          isLogIntact: { answer: 'yes' },
        }),
      hashMemberRows: () => Promise.resolve({ compactRevision: 0, hash: data[1] }),
    },
  }));
  const warnings: string[] = [];
  const session = {
    options: {},
    signal: new AbortController().signal,
    report: { note: () => undefined, warn: (text: string) => warnings.push(text) },
  };
  const { name } = await chooseSourceMember(
    session as unknown as Session,
    participants as unknown as Participant[],
  );
  return { source: name, warnings };
}

describe('the member whose data --from-member uses', () => {
  it('has the newest data', async () => {
    expect(
      await choose([
        [8, 1],
        [9, 1],
        [7, 1],
      ]),
    ).toEqual({ source: 'cp2', warnings: [] });
  });

  it.each([0, 2])('is the only one whose data can be read, at position %i', async (at) => {
    const members = Array<Data>(3).fill(TRUNCATED).with(at, [9, 1]);
    expect(await choose(members)).toEqual({ source: `cp${at + 1}`, warnings: [] });
  });

  it('belongs to the majority if the newest data is altered', async () => {
    expect(
      await choose([
        [9, 2],
        [9, 1],
        [9, 1],
      ]),
    ).toEqual({
      source: 'cp2',
      warnings: ["the data on cp1 differs from the majority's, so that of cp2 is used"],
    });
  });
});
