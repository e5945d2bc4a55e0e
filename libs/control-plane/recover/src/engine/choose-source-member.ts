/* Chooses the stopped member whose data `--from-member` gives to all members. */
import { formatNameList } from '@etcd-kloset/errors';
import { type MemberData } from '@etcd-kloset/inspect';
import { RecoverError } from '../errors.ts';
import { type MemberState } from '../host/inspect-host.ts';
import { runOnAll } from '../run-on-all.ts';
import { type Participant } from './participants.ts';
import { type Session } from './session.ts';

interface Candidate extends Pick<MemberData, 'revision' | 'oldestRows'> {
  readonly participant: Participant;
  readonly rank: number;
}

/**
 * Takes the newest data, unless the other members show that it is corrupt.
 *
 * @throws RecoverError `recover.no-member`, `recover.not-equal`
 */
export async function chooseSourceMember(
  session: Session,
  participants: readonly Participant[],
): Promise<Participant> {
  if (participants.length === 1) return participants[0]!;
  const states = await runOnAll(session, participants, ({ operations, journal }) =>
    operations.inspectMember({ member: journal.host }),
  );
  return chooseAmongMembers(session, participants, states, 'Undo this recovery, then recover');
}

/** Refuses before the confirmation what {@link chooseSourceMember} would refuse after etcd has stopped. */
export async function requireSourceMember(
  { options }: Session,
  participants: readonly Participant[],
  states: readonly MemberState[],
): Promise<void> {
  const report = { note: (): void => undefined, warn: (): void => undefined };
  await chooseAmongMembers({ options, report }, participants, states, 'Nothing was changed. Recover');
}

/** @param adviceStart the words before "from a snapshot" */
async function chooseAmongMembers(
  { options, report }: Pick<Session, 'options'> & { report: Pick<Session['report'], 'note' | 'warn'> },
  participants: readonly Participant[],
  states: readonly MemberState[],
  adviceStart: string,
): Promise<Participant> {
  const candidates = states
    .flatMap(({ data, isLogIntact }, at): Candidate[] =>
      // Of two equal databases, the one with an intact log can have more writes.
      typeof data === 'string'
        ? []
        : [
            {
              ...data,
              participant: participants[at]!,
              rank: data.revision + (isLogIntact.answer === 'yes' ? 0.5 : 0),
            },
          ],
    )
    .sort((a, b) => b.rank - a.rank);
  const hostNames = formatNameList(participants.map(({ name }) => name));
  const [newest] = candidates;
  if (newest === undefined)
    throw new RecoverError('recover.no-member', `the data on ${hostNames} cannot be read`, {
      advice: `${adviceStart} from a snapshot.`,
    });
  for (const candidate of candidates) {
    let [agreeing, differing] = [0, 0];
    for (const other of candidates.filter((each) => each !== candidate)) {
      const isEqual = await haveEqualRows(candidate, other);
      if (isEqual === true) agreeing++;
      if (isEqual === false) differing++;
    }
    if (agreeing < differing || (candidate !== newest && agreeing === 0)) continue;
    const { name } = candidate.participant;
    if (candidate === newest) report.note(`${name} has the newest data`);
    else
      report.warn(
        `the data on ${newest.participant.name} differs from the majority's, so that of ${name} is used`,
      );
    return candidate.participant;
  }
  if (options.acceptDataLoss === true) return newest.participant;
  throw new RecoverError(
    'recover.not-equal',
    `the data on ${hostNames} differs, and no majority shows which is intact`,
    {
      advice: `${adviceStart} from a verified snapshot. To use the data of ${newest.participant.name} nevertheless, add --accept-data-loss.`,
    },
  );
}

/** @returns undefined if one of them has started anew, or was compacted at another revision */
async function haveEqualRows(a: Candidate, b: Candidate): Promise<boolean | undefined> {
  const rowsOfA = new Set(a.oldestRows.map(String));
  if (!b.oldestRows.some((row) => rowsOfA.has(String(row)))) return undefined;
  const revision = Math.min(a.revision, b.revision);
  const [first, second] = await Promise.all(
    [a, b].map(({ participant: { operations, journal } }) =>
      operations.hashMemberRows({ member: journal.host, revision }),
    ),
  );
  if (first === undefined || first.compactRevision !== second?.compactRevision) return undefined;
  return first.hash === second.hash;
}
