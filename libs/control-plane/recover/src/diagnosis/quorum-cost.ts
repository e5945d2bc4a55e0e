import { computeQuorumSize, isSameMember } from '../host/members.ts';
import { type DiagnosedHost } from './cluster-facts.ts';

/** Whether the other voters that answer the serving host are too few for a quorum. */
export function isNeededForQuorum(
  member: Parameters<typeof isSameMember>[1],
  serving: DiagnosedHost,
): boolean {
  const voters = serving.state.cluster!.members.filter(({ learner }) => !learner);
  const others = voters.filter((voter) => voter.status !== undefined && !isSameMember(voter, member));
  return others.length < computeQuorumSize(voters.length);
}
