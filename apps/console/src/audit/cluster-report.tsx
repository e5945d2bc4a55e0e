import { Title } from '@mantine/core';
import { memo, type ReactNode } from 'react';
import { ClusterLink } from '../ui/cluster-link.tsx';
import { Fact } from '../ui/fact.tsx';
import { Finding } from '../ui/finding.tsx';
import { formatCountWithNoun, formatDuration } from '../ui/format.ts';
import { InlineCode } from '../ui/inline-code.tsx';
import { escapeInvisibleCharacters } from '../ui/printable.ts';
import { Status } from '../ui/status.tsx';
import { formatTime } from '../ui/time.ts';
import { Calendar, type ClusterAudit } from './calendar.tsx';

const TEST_RESULTS = {
  passed: 'passed',
  failed: 'failed',
  'after-data-loss': 'earlier data missing',
} as const;

interface ClusterReportProps {
  readonly audit: ClusterAudit;
  /** Lists only the access of users whose name contains this text. */
  readonly user: string;
}

export const ClusterReport = memo(function ClusterReport({ audit, user }: ClusterReportProps) {
  const describeCoverage = (since: string | null): string | undefined =>
    (since ?? audit.to) <= audit.countedFrom
      ? undefined
      : since === null
        ? 'Unknown for the whole period.'
        : `Unknown before ${formatTime(since, 0)}.`;
  return (
    <section className="cluster-report long">
      <Title order={2}>
        <ClusterLink name={audit.cluster} />
      </Title>
      {audit.unreadStores !== undefined && (
        <Finding
          tone="error"
          title="Incomplete evidence"
          advice="Check those stores."
          message={`Access to the copies in ${audit.unreadStores.join(', ')} may be missing, because they could not be read.`}
        />
      )}
      {audit.unreadable > 0 && (
        <Finding
          tone="error"
          title="Incomplete evidence"
          message={`${formatCountWithNoun(audit.unreadable, 'object')} could not be read.`}
          advice="Check the store."
        />
      )}
      <Figures audit={audit} />
      <Calendar days={audit.days} incidents={audit.incidents} />
      <Records
        title="Test restores"
        columns={['Time', 'Result', 'Test']}
        rows={audit.testRestores.map(({ time, method, result, code, recoverySeconds, snapshot }) => ({
          time,
          subject: (
            <Status tone={result === 'passed' ? 'good' : 'error'}>
              {TEST_RESULTS[result]}
              {recoverySeconds !== null && `, ${recoverySeconds.toFixed(1)} s`}
            </Status>
          ),
          detail: `${method} of ${snapshot}${code === null ? '' : ` (${code})`}`,
        }))}
      />
      <Records
        title="Problems"
        note={describeCoverage(audit.incidentsRecordedSince)}
        columns={['Began', 'Problem', 'Cause']}
        rows={audit.incidents.map(({ since, endedAt, title, severity, cause }) => ({
          time: since,
          subject: (
            <>
              <Status tone={severity === 'warning' ? 'warning' : 'error'}>
                {escapeInvisibleCharacters(title)}
              </Status>
              <div className="dim">
                {endedAt === null
                  ? 'no end recorded'
                  : `lasted ${formatLongDuration((Date.parse(endedAt) - Date.parse(since)) / 1000)}`}
              </div>
            </>
          ),
          detail: cause,
        }))}
      />
      <Records
        title={user === '' ? 'Access and changes' : `Access and changes by “${user}”`}
        note={describeCoverage(audit.accessRecordedSince)}
        columns={['Time', 'User', 'Action']}
        rows={audit.access
          .filter(({ actor }) => actor.toLowerCase().includes(user.toLowerCase()))
          .map(({ time, actor, key, action, detail, snapshot }) => ({
            time,
            subject: escapeInvisibleCharacters(actor),
            detail: `${action}: ${detail}${snapshot === null ? '' : `, snapshot ${snapshot}`} (recorded with the ${key} key)`,
          }))}
      />
    </section>
  );
});

function Figures({ audit }: Pick<ClusterReportProps, 'audit'>) {
  const { rpo, longestGap, locks, countedFrom, to } = audit;
  const periodMs = Date.parse(to) - Date.parse(countedFrom);
  // The share is rounded down, so that only a complete period shows as 100%.
  const formatShare = (seconds: number): string =>
    `${Math.floor((Math.round(1000 * seconds) / periodMs) * 10_000) / 100}% of the time`;
  return (
    <dl className="facts tiles">
      <Fact name={`RPO (${formatRpoTargets(audit)})`}>
        <strong>
          {rpo.metPercent === null ? 'Not assessed' : `Met for ${rpo.metPercent}% of the assessed time`}
        </strong>
        <TimeWithoutRpoMet rpo={rpo} />
      </Fact>
      <Fact name="Longest gap between backups">
        <strong>{formatLongestGap(audit)}</strong>
        {longestGap !== null && <div className="dim">from {formatTime(longestGap.from, 0)}</div>}
      </Fact>
      <Fact name="Object locks">
        <strong>
          {locks.lockedSeconds === 0 ? 'Unknown' : `Confirmed for ${formatShare(locks.lockedSeconds)}`}
        </strong>
        <div className="dim">
          {locks.protectedUntil === null
            ? 'no lock was recorded'
            : `protected until ${formatTime(locks.protectedUntil, 0)}`}
        </div>
        {locks.failedExtensions > 0 && (
          <Status tone="error">{formatCountWithNoun(locks.failedExtensions, 'failed extension')}</Status>
        )}
      </Fact>
    </dl>
  );
}

/** Suspended and unknown time is not part of the percentage, so it is always shown beside it. */
export function TimeWithoutRpoMet({ rpo }: Pick<ClusterAudit, 'rpo'>) {
  return (['missed', 'suspended', 'unknown'] as const).map(
    (result) =>
      rpo[`${result}Seconds`] > 0 && (
        <div key={result} className="dim small">
          {result} for {formatLongDuration(rpo[`${result}Seconds`])}
        </div>
      ),
  );
}

interface RecordsProps {
  readonly title: string;
  readonly note?: string | undefined;
  readonly columns: readonly [string, string, string];
  readonly rows: readonly { readonly time: string; readonly subject: ReactNode; readonly detail: string }[];
}

function Records({ title, note, columns, rows }: RecordsProps) {
  return (
    <>
      <h3>
        {title}{' '}
        <span className="dim">
          {rows.length === 0 && 'None recorded.'} {note}
        </span>
      </h3>
      {rows.length > 0 && (
        <table className="rows">
          <thead>
            <tr>
              {columns.map((column) => (
                <th key={column}>{column}</th>
              ))}
            </tr>
          </thead>
          <tbody>
            {rows.map(({ time, subject, detail }, index) => (
              <tr key={index}>
                <td>{formatTime(time, 0)}</td>
                <td>{subject}</td>
                <td>
                  <InlineCode text={detail} />
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </>
  );
}

export function formatRpoTargets({ rpo }: ClusterAudit): string {
  return rpo.objectivesSeconds.map(formatLongDuration).join(' and ') || 'not stored';
}

export function formatLongestGap({ longestGap }: ClusterAudit): string {
  return longestGap === null
    ? 'Unknown'
    : `${longestGap.isExact ? '' : 'At most '}${formatLongDuration(longestGap.seconds)}`;
}

/** Keeps the hours and minutes that `formatDuration` drops, so that a gap is not understated. */
function formatLongDuration(seconds: number): string {
  if (seconds < 60) return formatDuration(Math.ceil(seconds));
  const minutes = Math.round(seconds / 60);
  return Object.entries({
    d: Math.floor(minutes / 1440),
    h: Math.floor(minutes / 60) % 24,
    min: minutes % 60,
  })
    .flatMap(([unit, count]) => (count === 0 ? [] : `${count} ${unit}`))
    .join(' ');
}
