/* The audit report as one table with a row for each fact, which a spreadsheet can filter by `type`. */
import { type ClusterAudit } from './audit-schema.ts';

const COLUMNS = [
  'cluster',
  'type',
  'start',
  'end',
  'result',
  'seconds',
  'actor',
  'snapshot',
  'detail',
] as const;

type Row = Partial<Record<(typeof COLUMNS)[number], string | number | null>>;

export const CSV_HEADER = COLUMNS.join(',');

/** @returns the lines of one cluster, without the header */
export function formatAuditAsCsv(audit: ClusterAudit): string[] {
  return Array.from(listRows(audit), (row) =>
    COLUMNS.map((column) => formatCell(column === 'cluster' ? audit.cluster : row[column])).join(','),
  );
}

function* listRows(audit: ClusterAudit): Generator<Row> {
  const { rpo, longestGap, locks } = audit;
  const period = { start: audit.countedFrom, end: audit.to };
  const results = ['met', 'missed', 'suspended', 'unknown'] as const;
  const rpoText = rpo.objectivesSeconds.map((seconds) => `RPO ${seconds} s`).join(', ');
  for (const result of results)
    yield { type: 'rpo', ...period, result, seconds: rpo[`${result}Seconds`], detail: rpoText };
  yield {
    type: 'longest-gap',
    start: longestGap?.from,
    end: longestGap?.to,
    result: longestGap === null ? 'unknown' : longestGap.isExact ? 'exact' : 'at-most',
    seconds: longestGap?.seconds,
  };
  const lockDetail = `protected until: ${locks.protectedUntil ?? 'unknown'}, failed extensions: ${locks.failedExtensions}`;
  yield { type: 'locks', ...period, result: 'locked', seconds: locks.lockedSeconds, detail: lockDetail };
  yield { type: 'locks', ...period, result: 'unknown', seconds: locks.unknownSeconds };
  for (const day of audit.days)
    for (const result of results.filter((each) => day[`${each}Seconds`] > 0))
      yield {
        type: 'day',
        start: day.day,
        result,
        seconds: day[`${result}Seconds`],
        detail: `backups: ${day.backups}`,
      };
  for (const { time, method, snapshot, result, code, recoverySeconds } of audit.testRestores)
    yield {
      type: 'test-restore',
      end: time,
      result,
      seconds: recoverySeconds,
      snapshot,
      detail: code === null ? method : `${method}: ${code}`,
    };
  for (const [type, since] of Object.entries({
    incident: audit.incidentsRecordedSince,
    access: audit.accessRecordedSince,
  }))
    if ((since ?? audit.to) > audit.countedFrom)
      yield { type, ...period, end: since ?? audit.to, result: 'unknown' };
  for (const { code, severity, cause, since, endedAt } of audit.incidents)
    yield { type: 'incident', start: since, end: endedAt, result: severity, detail: `${code}: ${cause}` };
  for (const { time, actor, key, action, detail, snapshot } of audit.access)
    yield { type: 'access', start: time, result: action, actor, snapshot, detail: `${detail} (${key} key)` };
  for (const store of audit.unreadStores ?? [])
    yield { type: 'unreadable', ...period, result: 'unknown', detail: `store: ${store}` };
  if (audit.unreadable > 0)
    yield { type: 'unreadable', ...period, result: 'unknown', detail: `objects: ${audit.unreadable}` };
}

/** Quotes as RFC 4180 does. A leading apostrophe keeps a spreadsheet from running a user's text as a formula. */
function formatCell(value: Row['detail']): string {
  const text = String(value ?? '').replace(/^(?=\s*[=+\-@])/, "'");
  return /[",;\t\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}
