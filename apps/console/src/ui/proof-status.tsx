import { type components } from '@etcd-kloset/client';
import { Status } from './status.tsx';

export const PROOFS = {
  proven: { tone: 'good', title: 'Verified' },
  unproven: { tone: 'warning', title: 'Unverified' },
  mismatch: { tone: 'error', title: 'Hash mismatch' },
} as const;

/** A snapshot of an emptied etcd matches the members' hashes too, but must not look like a good backup. */
export const AFTER_DATA_LOSS = { tone: 'error', title: 'Earlier data missing' } as const;

export function describeProof(proof: keyof typeof PROOFS, isAfterDataLoss = false) {
  return isAfterDataLoss ? AFTER_DATA_LOSS : PROOFS[proof];
}

/** Shows whether a snapshot matched the hashes of the cluster's members. */
export function ProofStatus({
  proof,
  insteadOf,
}: Pick<components['schemas']['Snapshot'], 'proof' | 'insteadOf'>) {
  const { tone, title } = describeProof(proof, insteadOf !== undefined);
  return <Status tone={tone}>{title.toLowerCase()}</Status>;
}
