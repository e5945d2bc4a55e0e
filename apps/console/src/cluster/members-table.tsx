import { type components } from '@etcd-kloset/client';
import { Stack } from '@mantine/core';
import { Finding } from '../ui/finding.tsx';
import { formatBytes, formatCount, formatCountWithNoun } from '../ui/format.ts';
import { Status } from '../ui/status.tsx';

export type Probe = components['schemas']['ClusterProbe'];

/** The result of a connection test: the diagnosis, and the status of each etcd member. */
export function ConnectionTestResult({ probe }: { readonly probe: Probe }) {
  const { diagnosis, members, errors, quorum: hasQuorum } = probe;
  const answeringCount = members.filter(({ status }) => status !== undefined).length;
  return (
    <Stack gap="xs" component="section" aria-label="Connection test" aria-live="polite">
      {diagnosis === undefined ? (
        <Finding
          tone="good"
          title="Connection successful"
          message={`${answeringCount} of ${formatCountWithNoun(members.length, 'member')} answered.`}
        />
      ) : (
        <Finding
          tone={diagnosis.severity}
          title={diagnosis.severity === 'error' ? 'Connection failed' : 'Connected with a warning'}
          message={diagnosis.message}
          advice={diagnosis.advice}
        />
      )}
      {errors
        .filter(({ message }) => message !== diagnosis?.message)
        .map(({ code, message, advice }) => (
          <Finding
            key={code + message}
            tone="warning"
            title="Incomplete answer"
            message={message}
            advice={advice}
          />
        ))}
      {hasQuorum === false && (
        <Status tone="error">The cluster has no quorum. It cannot elect a leader or serve requests.</Status>
      )}
      {members.length > 0 && (
        <div className="members" tabIndex={0}>
          <table className="rows">
            <thead>
              <tr>
                <th>Member</th>
                <th>State</th>
                <th>Version</th>
                <th className="number">Database size</th>
                <th className="number">In use</th>
                <th className="number">Revision</th>
              </tr>
            </thead>
            <tbody>
              {members.map((member) => (
                <MemberRow key={member.id} member={member} />
              ))}
            </tbody>
          </table>
        </div>
      )}
    </Stack>
  );
}

function MemberRow({ member }: { readonly member: Probe['members'][number] }) {
  const { id, name, learner, status, error, alarms } = member;
  const alarmAndErrorTexts = [...alarms.map((alarm) => `Alarm ${alarm}`), ...(status?.errors ?? [])];
  return (
    <tr>
      <td className="long">{name || id}</td>
      <td className="long">
        {status === undefined ? (
          <Status tone="error">{error?.message ?? 'no answer'}</Status>
        ) : alarmAndErrorTexts.length > 0 ? (
          <Status tone="error">{alarmAndErrorTexts.join(', ')}</Status>
        ) : (
          <Status tone="good">{status.leads ? 'leader' : learner ? 'learner' : 'follower'}</Status>
        )}
      </td>
      <td>{status?.version}</td>
      <td className="number">{status && formatBytes(status.dbSize)}</td>
      <td className="number">
        {status && (
          <>
            {formatBytes(status.dbSizeInUse)}{' '}
            <span className="dim">
              {Math.round((100 * status.dbSizeInUse) / Math.max(status.dbSize, 1))} %
            </span>
          </>
        )}
      </td>
      <td className="number">{status && formatCount(status.revision)}</td>
    </tr>
  );
}
