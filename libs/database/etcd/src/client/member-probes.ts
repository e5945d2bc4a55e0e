import { type Session } from './auth-session.ts';
import { type Endpoint } from './endpoint.ts';
import { EtcdError } from './etcd-error.ts';
import { type MemberProbes } from './frozen-member.ts';
import { type MemberDirectory } from './member-directory.ts';
import { type Member } from './member-types.ts';
import { MEMBER_LIST } from './wire/messages.ts';

/** Creates the liveness probes with which a watch detects that its member has frozen. */
export function createMemberProbes(
  session: Session,
  directory: MemberDirectory,
  member: Member,
  endpoint: Endpoint,
): MemberProbes {
  let responsiveOtherVoterEndpoint: Endpoint | undefined;
  const requestMemberList = (target: Endpoint) => session.call(target, MEMBER_LIST, { linearizable: false });
  const probeOtherVoter = async (other: Member): Promise<boolean> => {
    const otherVoterEndpoint = await directory.findEndpoint(other);
    directory.requireExpectedMember(
      otherVoterEndpoint,
      other,
      (await requestMemberList(otherVoterEndpoint)).header,
    );
    responsiveOtherVoterEndpoint = otherVoterEndpoint;
    return true;
  };
  return {
    // An error response also shows that the member is not frozen.
    probeWatchedMember: () =>
      requestMemberList(endpoint).then(
        () => true,
        () => endpoint.isResponsive === true,
      ),
    listOtherVoterProbes: () =>
      (directory.members ?? [])
        .filter(({ id, isLearner }) => id !== member.id && !isLearner)
        .map(
          (other) => () =>
            probeOtherVoter(other).catch((error: unknown) => {
              if (error instanceof EtcdError) return false;
              throw error;
            }),
        ),
    abandonWatchedMember(error) {
      session.preferred = responsiveOtherVoterEndpoint;
      directory.suspendCallsToMember(member, endpoint, error);
    },
  };
}
