import { type Probe } from '@etcd-kloset/errors';
import { type MemberState } from '../host/inspect-host.ts';
import { type RecoverableMember } from '../host/member-folders.ts';
import { type Finding } from './diagnosis.ts';

export interface DiagnosedHost {
  /** The ssh destination, or else the member's name. */
  readonly name: string;
  readonly member: RecoverableMember;
  readonly state: MemberState;
}

export interface ClusterFacts {
  /** The inspected hosts that have a member. Blank hosts are not among them. */
  readonly hosts: readonly DiagnosedHost[];
  /** The voters whose hosts were inspected and are blank. They have lost their data. */
  readonly blankVoters: readonly string[];
  /** The voters on the hosts that were not inspected. */
  readonly otherVoters: readonly { readonly name: string; readonly isRunning: Probe }[];
  /** The last good backup of this cluster, if one is known. */
  readonly backup:
    | {
        /** The revision of the snapshot. */
        readonly revision: number;
        readonly newestWrite: { readonly revision: number; readonly time: Date | undefined } | undefined;
        /** Recovers to the newest stored write. */
        readonly command: string;
      }
    | undefined;
  /** The running voters with equal data, with the largest group first, or why that is unknown. */
  readonly equalMembers?: readonly (readonly string[])[] | string | undefined;
  /** The finding for an open intrusion alarm. */
  readonly intrusion: Finding | undefined;
  /** Whether the store is read with `--as-of`. The hosts that were not named may then be compromised. */
  readonly isAsOf: boolean;
  readonly fromMemberCommand: string;
  readonly suggestRejoin: (servingHost: string, returningHosts: readonly string[]) => string;
}
