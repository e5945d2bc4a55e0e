import path from 'node:path';
import { describeError } from '@etcd-kloset/errors';
import { type HostFiles, resolveHostPath } from '@etcd-kloset/hosts';
import { type LeaseReport, readDatabaseLeases } from '@etcd-kloset/restore';
import { type RecoverableMember } from './member-folders.ts';

export interface MemberLeaseRequest {
  readonly member: RecoverableMember;
  readonly ageSeconds: number;
  readonly isKubernetes: boolean;
}

/** Returns the reason if the member's database cannot be read. */
export function readMemberLeases(
  files: HostFiles,
  { member, ageSeconds, isKubernetes }: MemberLeaseRequest,
): Promise<LeaseReport | string> {
  const file = path.join(resolveHostPath(files, member.dataDir).here, 'member/snap/db');
  return readDatabaseLeases(file, ageSeconds).then(
    (expiry) => expiry.buildReport(isKubernetes),
    describeError,
  );
}
