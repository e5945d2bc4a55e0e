import { ClusterLink } from '../ui/cluster-link.tsx';
import { Status } from '../ui/status.tsx';
import { formatTime } from '../ui/time.ts';
import { type ClusterAudit } from './calendar.tsx';
import { formatLongestGap, formatRpoTargets, TimeWithoutRpoMet } from './cluster-report.tsx';

/** One row for each cluster, with the figures that an auditor asks for first. */
export function FleetTable({ audits }: { readonly audits: readonly ClusterAudit[] }) {
  return (
    <table className="rows fleet" aria-label="Fleet">
      <thead>
        <tr>
          <th>Cluster</th>
          <th className="mantine-visible-from-sm">RPO</th>
          <th>RPO met</th>
          <th className="mantine-visible-from-sm">Longest gap</th>
          <th>Test restores</th>
          <th>Problems</th>
        </tr>
      </thead>
      <tbody>
        {audits.map((audit) => (
          <FleetRow key={audit.cluster} audit={audit} />
        ))}
      </tbody>
    </table>
  );
}

function FleetRow({ audit }: { readonly audit: ClusterAudit }) {
  const { rpo, testRestores, countedFrom } = audit;
  const passedCount = testRestores.filter(({ result }) => result === 'passed').length;
  return (
    <tr>
      <td className="long">
        <ClusterLink name={audit.cluster} />
        {countedFrom > audit.from && (
          <div className="dim small">
            {countedFrom === audit.to ? 'added after this period' : `since ${formatTime(countedFrom, 0)}`}
          </div>
        )}
        {(audit.unreadable > 0 || audit.unreadStores !== undefined) && (
          <div>
            <Status tone="error">incomplete evidence</Status>
          </div>
        )}
      </td>
      <td className="mantine-visible-from-sm">{formatRpoTargets(audit)}</td>
      <td>
        {rpo.metPercent === null ? (
          'not assessed'
        ) : (
          <Status tone={rpo.missedSeconds > 0 ? 'error' : rpo.unknownSeconds > 0 ? 'none' : 'good'}>
            {rpo.metPercent}%
          </Status>
        )}
        <TimeWithoutRpoMet rpo={rpo} />
      </td>
      <td className="mantine-visible-from-sm">{formatLongestGap(audit)}</td>
      <td>
        {testRestores.length === 0 ? (
          'none'
        ) : (
          <Status tone={passedCount === testRestores.length ? 'good' : 'error'}>
            {passedCount} of {testRestores.length} passed
          </Status>
        )}
      </td>
      <td>{audit.incidentsRecordedSince === null ? 'unknown' : audit.incidents.length}</td>
    </tr>
  );
}
