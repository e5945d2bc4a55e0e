import { formatNameList } from '@etcd-kloset/errors';
import { RecoverError } from '../errors.ts';
import { runOnAll } from '../run-on-all.ts';
import { type MemberHost } from './inspect-members.ts';
import { isPlanOnly } from './phases.ts';
import { type Session } from './session.ts';

/**
 * Requires `--accept-data-loss` if a member may have keys of the v2 API, which no recovery preserves.
 *
 * @returns the warning for the plan, if there may be such keys
 * @throws RecoverError `recover.not-agreed`
 */
export async function requireConsentToDropV2Keys(
  session: Session,
  hosts: readonly MemberHost[],
): Promise<string[]> {
  const probes = await runOnAll(session, hosts, ({ operations, member, state }) =>
    operations.hasV2Keys({ member, isServing: state.cluster?.quorum === true }),
  );
  const names = hosts.filter((_, at) => probes[at]!.answer === 'yes').map(({ member }) => member.name);
  const unknown = probes.find((probe) => probe.answer === 'unknown');
  if (names.length === 0 && unknown === undefined) return [];
  const finding =
    names.length > 0
      ? `etcd has keys of the v2 API on ${formatNameList(names)}`
      : `it is unknown whether etcd has keys of the v2 API (${unknown!.reason})`;
  const message = `${finding}. No backup contains such keys, and the recovered cluster will not have them`;
  if (session.options.acceptDataLoss === true) return [message];
  if (isPlanOnly(session)) return [`${message}. The recovery needs --accept-data-loss`];
  throw new RecoverError('recover.not-agreed', message, {
    advice:
      'Nothing was changed. To keep the keys, copy the data directory of a member, and start that member with `etcd --force-new-cluster`. To drop them, add --accept-data-loss.',
  });
}
