/* `--rejoin` cannot be undone, so it must not replace a cluster that is in use by mistake. */
import { formatCount } from '@etcd-kloset/errors';
import { findHighestMemberRevision, isEmpty } from '../diagnosis/member-revisions.ts';
import { RecoverError } from '../errors.ts';
import { parseJournalPlan } from '../host/journal.ts';
import { type MemberHost } from './inspect-members.ts';
import { isPlanOnly } from './phases.ts';
import { type Session } from './session.ts';

type InspectedHost = Pick<MemberHost, 'name' | 'state' | 'journal'>;

/**
 * Requires `--accept-data-loss`, also in a terminal, unless the returning host is known to have no quorum of its own or
 * no newer writes.
 *
 * @returns the warnings for the plan
 * @throws RecoverError `recover.not-agreed`
 */
export function requireConsentToDiscardWrites(
  session: Session,
  returning: InspectedHost,
  serving: InspectedHost,
): string[] {
  const risk = describeRisk(returning, serving);
  if (risk === undefined) return [];
  if (session.options.acceptDataLoss === true) return [risk];
  if (isPlanOnly(session)) return [`${risk}. Its data is replaced only with --accept-data-loss`];
  throw new RecoverError('recover.not-agreed', risk, {
    advice: `Nothing was changed. --rejoin would replace the data on ${returning.name} with that of ${serving.name}, and cannot be undone. Find out which cluster the clients use. To give up the cluster of ${returning.name}, back it up, and add --accept-data-loss.`,
  });
}

function describeRisk({ name, state }: InspectedHost, serving: InspectedHost): string | undefined {
  const { hasQuorum, cluster, peer } = state;
  if (hasQuorum.answer === 'no') {
    // Without a recovery, a serving cluster is behind a returning host only if it has lost its data.
    const isAhead =
      serving.journal?.state !== 'done' &&
      findHighestMemberRevision({ data: state.data, cluster: undefined }) >
        findHighestMemberRevision(serving.state);
    return isAhead ? `${name} has newer data than ${serving.name}, which may have started empty` : undefined;
  }
  if (hasQuorum.answer === 'unknown') {
    if (peer.clusterId === serving.state.cluster!.clusterId) return undefined;
    return `it is unknown whether ${name} serves another cluster with newer writes (${hasQuorum.reason})`;
  }
  // The host is already in the cluster if a rejoin was interrupted at its end.
  const isInSameCluster =
    cluster!.clusterId === serving.state.cluster!.clusterId &&
    cluster!.members.length === serving.state.cluster!.members.length;
  if (isInSameCluster || isEmpty(state)) return undefined;
  const { journal } = serving;
  const finding = `${name} serves another cluster that has a quorum`;
  // Revisions can be compared only with the cluster from which the serving cluster was recovered.
  if (
    journal?.state !== 'done' ||
    journal.choices.isOtherCluster === true ||
    !cluster!.members.some(({ id }) => journal.oldMembers?.some((old) => old.id === id))
  )
    return `${finding}, and may have writes that ${serving.name} lacks`;
  const revision = findHighestMemberRevision(state);
  const restored = parseJournalPlan(journal).revision;
  if (revision === restored) return undefined;
  return `${finding} and ${revision > restored ? 'newer writes' : 'other data'}: it is at revision ${formatCount(revision)}, and ${serving.name} was recovered from revision ${formatCount(restored)}`;
}
