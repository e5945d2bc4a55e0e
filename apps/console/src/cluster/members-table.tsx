import { Alert, Stack, Table, Title } from '@mantine/core';
import { formatBytes, formatCount } from '../ui/format.ts';
import { Mark } from '../ui/mark.tsx';
import { type Probe } from './cluster-actions.tsx';

/** What the members said when they were asked. */
export function MembersTable({ probe }: { readonly probe: Probe }) {
  const { error, members, errors, quorum } = probe;
  return (
    <Stack gap="xs" component="section">
      <Title order={2}>Members</Title>
      {[...(error === undefined ? [] : [error]), ...errors].map(({ code, message, advice }) => (
        <Alert key={code + message} color="red" variant="light" title={message}>
          {advice}
        </Alert>
      ))}
      {quorum === false && (
        <Mark meaning="bad">There is no quorum: etcd does not serve, and can't elect a leader.</Mark>
      )}
      {members.length > 0 && (
        <Table.ScrollContainer minWidth={560} type="native" tabIndex={0}>
          <table className="rows">
            <thead>
              <tr>
                <th>Member</th>
                <th>State</th>
                <th>etcd</th>
                <th className="number">Database</th>
                <th className="number">In use</th>
                <th className="number">Revision</th>
              </tr>
            </thead>
            <tbody>
              {members.map((member) => (
                <Member key={member.id} member={member} />
              ))}
            </tbody>
          </table>
        </Table.ScrollContainer>
      )}
    </Stack>
  );
}

function Member({ member }: { readonly member: Probe['members'][number] }) {
  const { id, name, learner, status, error, alarms } = member;
  const problems = [...alarms.map((alarm) => `Alarm ${alarm}`), ...(status?.errors ?? [])];
  return (
    <tr>
      <td className="long">{name || id}</td>
      <td className="long">
        {status === undefined ? (
          <Mark meaning="bad">{error?.message ?? 'no answer'}</Mark>
        ) : problems.length > 0 ? (
          <Mark meaning="bad">{problems.join(', ')}</Mark>
        ) : (
          <Mark meaning="good">{status.leads ? 'leads' : learner ? 'learns' : 'follows'}</Mark>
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
