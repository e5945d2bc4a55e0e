import { Stack, Table, Text } from '@mantine/core';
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
        <Table verticalSpacing={4}>
          <Table.Thead>
            <Table.Tr>
              <Table.Th>Member</Table.Th>
              <Table.Th>HashKV</Table.Th>
              <Table.Th ta="right">Revision</Table.Th>
            </Table.Tr>
          </Table.Thead>
          <Table.Tbody>
            {hashKV.map(
              ({ member, memberId, hash, equal: matchesSnapshot, revision, source: isSourceMember }) => (
                <Table.Tr key={memberId}>
                  <Table.Td className="long">
                    {member === '' ? memberId : member}
                    {isSourceMember && (
                      <Text size="xs" c="dimmed">
                        source of the snapshot
                      </Text>
                    )}
                  </Table.Td>
                  <Table.Td>
                    <Status tone={matchesSnapshot ? 'good' : 'error'}>
                      {matchesSnapshot ? 'matches' : 'differs'}
                    </Status>
                    <Text size="xs" c="dimmed" ff="monospace">
                      {hash.toString(16).padStart(8, '0')}
                    </Text>
                  </Table.Td>
                  <Table.Td ta="right">{formatCount(revision)}</Table.Td>
                </Table.Tr>
              ),
            )}
          </Table.Tbody>
        </Table>
      )}
    </Stack>
  );
}
