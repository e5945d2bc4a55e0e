/* How a problem names the error behind it. A pager shows only the title, which has a few words for it. */
import { type Failure } from './evidence.ts';
import { asSentence, type Finding } from './problem.ts';

/** An entry that ends with a dot applies to the remaining codes of that library. */
const REASONS: Readonly<Record<string, string>> = {
  'etcd.no-leader': 'etcd has no quorum',
  'etcd.unreachable': 'etcd does not answer',
  'etcd.timeout': 'etcd does not answer',
  'etcd.job-disconnected': 'the join jobs are not connected',
  'etcd.relay-unreachable': 'the relay cannot be reached',
  'etcd.stalled': 'etcd has stalled',
  'etcd.tls': 'no TLS connection to etcd',
  'etcd.auth': 'etcd rejects the credentials',
  'etcd.permission-denied': 'the etcd user lacks the root role',
  'etcd.file': 'unusable certificate or key for etcd',
  'etcd.': 'error from etcd',
  'backup.no-member': 'no etcd member can be read',
  'backup.not-proven': 'etcd did not verify the snapshot',
  'backup.bad-attachment': 'unreadable attachment',
  'backup.spool-full': 'spool folder full',
  'backup.spool-failed': 'unusable spool folder',
  'backup.unanswered': 'no host answered',
  'change-log.gap': 'the change log differs from etcd',
  'credentials.unreadable': 'unreadable credentials for etcd',
  'join.waiting': 'too few hosts have joined',
  'key.ended': 'retired key',
  'key.': 'unusable key',
  'keys.command-failed': 'the key command failed',
  'storage.bad-credentials': 'credentials rejected',
  'storage.denied': 'access denied',
  'storage.full': 'store full',
  'storage.host-key': 'untrusted SSH host key',
  'storage.clock-skew': 'wrong clock',
  'storage.read-only': 'read-only store',
};

/** @returns undefined if the code says no more than the title of the problem's kind */
export function findFailureReason({ code }: Pick<Failure, 'code'>): string | undefined {
  const key = [code, code.replace(/\..*/s, '.')].find((each) => Object.hasOwn(REASONS, each));
  return key && REASONS[key];
}

/** Adds the last known error to a finding that only describes its effect, and prefers the error's advice. */
export function withLastError(finding: Finding, label: string, error: Failure | undefined): Finding {
  if (error === undefined) return finding;
  return {
    ...finding,
    cause: `${finding.cause} ${label}: ${asSentence(error.message.replaceAll(/\s*\n\s*/g, ' '))}`,
    remedy: error.advice ?? finding.remedy,
  };
}

/** Whether a task has failed because it met a corrupt object. That is a known loss, even if no check has found it yet. */
export function showsDamage(code: string | undefined): boolean {
  return code === 'object.rotten' || code === 'copy.target-damaged';
}
