import { Stack, Text } from '@mantine/core';
import { formatCount } from '../ui/format.ts';
import { Status } from '../ui/status.tsx';
import { type SnapshotRecord } from './restore-point.ts';

const EXPLANATIONS: Record<SnapshotRecord['proof'], string> = {
  proven: 'The hashes of a majority of the voting members match the snapshot.',
  mismatch:
    'The etcd members hold different data. Find the member that differs below, and replace it before it serves more reads.',
  unproven: 'The snapshot is complete, but it was not compared with the members’ hashes.',
};

/** Shows each member's HashKV and whether it matches the snapshot. */
export function MemberHashComparison({ record }: { readonly record: SnapshotRecord }) {
  const { proof, proofReason, hashKV } = record;
  return (
    <Stack gap="xs">
      <Text size="sm">{proofReason ?? EXPLANATIONS[proof]}</Text>
      {hashKV.length > 0 && (
        <table className="rows fitted">
          <thead>
            <tr>
              <th>Member</th>
              <th>HashKV</th>
              <th className="number">Revision</th>
            </tr>
          </thead>
          <tbody>
            {hashKV.map(
              ({ member, memberId, hash, equal: matchesSnapshot, revision, source: isSourceMember }) => (
                <tr key={memberId}>
                  <td className="long">
                    {member === '' ? memberId : member}
                    {isSourceMember && (
                      <Text size="xs" c="dimmed">
                        source of the snapshot
                      </Text>
                    )}
                  </td>
                  <td>
                    <Status tone={matchesSnapshot ? 'good' : 'error'}>
                      {matchesSnapshot ? 'matches' : 'differs'}
                    </Status>
                    <Text size="xs" c="dimmed" ff="monospace">
                      {hash.toString(16).padStart(8, '0')}
                    </Text>
                  </td>
                  <td className="number">{formatCount(revision)}</td>
                </tr>
              ),
            )}
          </tbody>
        </table>
      )}
    </Stack>
  );
}
