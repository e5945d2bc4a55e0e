import { type Finding } from './problem.ts';
import { VIOLATION_ADVICE } from '@etcd-kloset/retention';

const MAX_MESSAGES = 5;

/** The problem has no acknowledgement, because a host's key could store one. Only the owner's settlement closes it. */
export function* findPolicyProblems(messages: readonly string[] = []): Generator<Finding> {
  if (messages.length === 0) return;
  const omitted = messages.length > MAX_MESSAGES ? ['`etcd-kloset policy show` lists more.'] : [];
  yield {
    code: 'policy.violated',
    cause: [
      ...messages.slice(0, MAX_MESSAGES),
      ...omitted,
      'The earlier restore points are held until the owner decides.',
    ].join(' '),
    remedy: `${VIOLATION_ADVICE} If nobody on your team did it, treat it as an intrusion.`,
  };
}
