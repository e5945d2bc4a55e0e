import { Anchor, Card, DataList, SimpleGrid, Stack, Text, Title } from '@mantine/core';
import { type ReactNode } from 'react';
import { Link } from 'wouter';
import { formatLabels } from '../ui/cluster-labels.ts';
import { Finding, type FindingProps } from '../ui/finding.tsx';
import { formatBytes, formatCount, formatDuration, formatCountWithNoun } from '../ui/format.ts';
import { escapeInvisibleCharacters } from '../ui/printable.ts';
import { AFTER_DATA_LOSS } from '../ui/proof-status.tsx';
import { ColdStorageRetrieval } from './cold-storage.tsx';
import { SnapshotCopyList } from './copies.tsx';
import { MemberHashComparison } from './proof.tsx';
import { buildSnapshotPath, type SnapshotRecord } from './restore-point.ts';
import { SnapshotActions } from './snapshot-actions.tsx';
import { SpaceUsage } from './space-usage.tsx';

export function SnapshotDetails({ record }: { readonly record: SnapshotRecord }) {
  const findings = listSnapshotFindings(record);
  return (
    <Stack gap="lg">
      {findings.length > 0 && (
        <Stack gap={4} fz="sm">
          {findings.map((finding) => (
            <Finding key={finding.title + finding.message} {...finding} />
          ))}
        </Stack>
      )}
      <ColdStorageRetrieval point={record} />
      <SnapshotActions record={record} />
      <SimpleGrid cols={{ base: 1, md: 2 }} spacing="md" verticalSpacing="md">
        <Section title="Verification">
          <MemberHashComparison record={record} />
        </Section>
        <Section title="Copies">
          <SnapshotCopyList record={record} />
        </Section>
        <Section title="Space usage in etcd">
          <SpaceUsage record={record} />
        </Section>
        <Section title="Details">
          <SnapshotFacts record={record} />
        </Section>
      </SimpleGrid>
    </Stack>
  );
}

/** Lists the problems that a user should know about before restoring the snapshot. */
function listSnapshotFindings(record: SnapshotRecord): FindingProps[] {
  const { warnings, encoding, opaqueReason, endedKeys, etcd } = record;
  const findings: FindingProps[] = etcd.alarms.map(({ alarm, memberId }) => ({
    tone: 'error',
    title: alarm,
    message: `etcd had raised this alarm on ${etcd.members.find(({ id }) => id === memberId)?.name ?? memberId}.`,
    advice:
      alarm === 'NOSPACE'
        ? 'etcd was rejecting writes. Find the large prefixes below, then compact, defragment and disarm the alarm.'
        : 'That member’s data differed from the others. Replace the member.',
  }));
  if (record.insteadOf !== undefined)
    findings.push({
      ...AFTER_DATA_LOSS,
      message: `This snapshot lacks the data of snapshot ${record.insteadOf}: etcd has lost its data, or another etcd is backed up under this name.`,
    });
  if (endedKeys === true)
    findings.push({
      tone: 'error',
      title: 'Retired key',
      message: 'The snapshot was written with a key that had already been replaced. It may be forged.',
      advice: 'Restore another snapshot.',
    });
  if (encoding === 'opaque')
    findings.push({
      tone: 'warning',
      title: 'Opaque snapshot',
      message: opaqueReason ?? 'The database file could not be decoded, so its keys cannot be browsed.',
      advice: 'You can still restore the whole cluster from it.',
    });
  for (const warning of warnings)
    findings.push({ tone: 'warning', title: 'Warning', message: escapeInvisibleCharacters(warning) });
  return findings;
}

function Section({ title, children }: { readonly title: string; readonly children: ReactNode }) {
  return (
    <Card withBorder component="section" aria-label={title} padding="md">
      <Title order={2} mb="xs">
        {title}
      </Title>
      {children}
    </Card>
  );
}

function SnapshotFacts({ record }: { readonly record: SnapshotRecord }) {
  const { id, revision, compactRevision, rows, bytes, durationMs, parent, copiedFrom, etcd, labels } = record;
  const { attachments, kubernetes, tool, source } = record;
  const facts: [string, ReactNode][] = [
    ['Snapshot', id],
    ['Revision', `${formatCount(revision)} (compacted at ${formatCount(compactRevision)})`],
    ['Key versions', `${formatCount(rows.total)} (${formatCount(rows.new)} new)`],
    ['Added', `${formatBytes(bytes.added)} to the store, in ${formatDuration(durationMs / 1000)}`],
    [
      'etcd',
      source === 'file'
        ? 'imported from a file'
        : `${etcd.version ?? 'unknown version'}, ${formatCountWithNoun(etcd.members.length, 'member')}`,
    ],
  ];
  if (parent !== undefined)
    facts.push([
      'Parent',
      <Anchor key="" component={Link} href={buildSnapshotPath({ ...record, id: parent })} inherit>
        {parent}
      </Anchor>,
    ]);
  if (record.job !== undefined)
    facts.push([
      'Job',
      <Anchor key="" component={Link} href={`/jobs/${record.job}`} inherit>
        View job
      </Anchor>,
    ]);
  if (copiedFrom !== undefined) facts.push(['Copied from', `${copiedFrom.snapshot} in ${copiedFrom.store}`]);
  const encryptionKeys = kubernetes?.encrypted ?? [];
  if (encryptionKeys.length > 0)
    facts.push([
      'Encrypted',
      encryptionKeys
        .map(({ resources, provider, key }) => `${resources.join(', ')} with ${key} (${provider})`)
        .join('; '),
    ]);
  if (Object.keys(labels).length > 0) facts.push(['Labels', escapeInvisibleCharacters(formatLabels(labels))]);
  facts.push(['Created by', `${tool.name} ${tool.version}`]);
  return (
    <Stack gap="md">
      <DataList labelWidth="6.5rem" gap={6}>
        {facts.map(([label, value]) => (
          <DataList.Item key={label}>
            <DataList.ItemLabel>{label}</DataList.ItemLabel>
            <DataList.ItemValue className="long">{value}</DataList.ItemValue>
          </DataList.Item>
        ))}
      </DataList>
      <div>
        <Title order={3} mb={4}>
          Attached files
        </Title>
        {attachments.length === 0 ? (
          <Text size="sm" c="dimmed">
            None. Only a backup on a control-plane host, or a cluster’s attachments, can add the certificates
            and manifests that a new host needs.
          </Text>
        ) : (
          <table className="rows fitted">
            <tbody>
              {attachments.map(({ name, size }) => (
                <tr key={name}>
                  <td className="long">{escapeInvisibleCharacters(name)}</td>
                  <td className="number">{formatBytes(size)}</td>
                </tr>
              ))}
            </tbody>
          </table>
        )}
      </div>
    </Stack>
  );
}
