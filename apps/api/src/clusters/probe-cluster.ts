import { isKlosetError } from '@etcd-kloset/errors';
import { toServiceAdvice } from '@etcd-kloset/jobs/internal';
import { probeForBackup, probeProofAndWatch } from '@etcd-kloset/backup';
import { connectEtcd, type EtcdConnection, EtcdError, parseEndpoint } from '@etcd-kloset/etcd';
import { type ClusterDefinition } from '@etcd-kloset/platform';
import { type ProbeView } from '../contract/routes/clusters.ts';
import { diagnoseError, type Diagnosis } from '../problems/diagnose-error.ts';

/**
 * Connects to a cluster and reports its members, and the first problem that would affect a backup, its verification or the
 * requested continuous backup. A cluster that cannot be reached is a result, not an error.
 */
export async function probeAndDiagnose(
  loadConnection: Parameters<typeof probeForBackup>[0],
  {
    followSeconds,
    proof,
  }: {
    readonly followSeconds?: number | null | undefined;
    readonly proof?: ClusterDefinition['proof'] | null | undefined;
  },
): Promise<ProbeView> {
  let connection: ReturnType<typeof loadConnection> | undefined;
  const loadOnce: typeof loadConnection = () => (connection ??= loadConnection());
  const { probe, obstacle } = await probeForBackup(loadOnce);
  if (probe === undefined) {
    const diagnosis = diagnoseError(obstacle);
    const { code, message, advice } = diagnosis;
    return { reachable: false, error: { code, message, advice }, diagnosis, members: [], errors: [] };
  }
  const { accessError, ...facts } = probe;
  const view = {
    reachable: true,
    ...facts,
    members: facts.members.map(({ isSeenByPeers: _, ...member }) => ({
      ...member,
      clientUrls: [...member.clientUrls],
      peerUrls: [...member.peerUrls],
      status: member.status && { ...member.status, errors: [...member.status.errors] },
      alarms: [...member.alarms],
    })),
    alarms: facts.alarms && [...facts.alarms],
    errors: [...facts.errors],
  };
  // Without a quorum, the services still store an unverified backup.
  const severity = accessError === undefined ? 'warning' : 'error';
  if (obstacle !== undefined) return { ...view, diagnosis: { ...diagnoseError(obstacle), severity } };
  const voterCount = view.members.filter(({ learner }) => !learner).length;
  const [diagnosis, endpointFailures] = await Promise.all([
    proof === 'none' || (proof === 'source' && voterCount > 1)
      ? diagnoseProofSetting(proof)
      : findWarning(await loadOnce(), view, typeof followSeconds === 'number'),
    testEachEndpoint(await loadOnce(), view.clusterId),
  ]);
  const [first, ...others] = [...(diagnosis === undefined ? [] : [diagnosis]), ...endpointFailures];
  return {
    ...view,
    diagnosis: first && { ...first, message: [first, ...others].map(({ message }) => message).join(' ') },
  };
}

/** The client is content with one working endpoint, so a mistyped one would go unnoticed until it is needed. */
async function testEachEndpoint(connection: EtcdConnection, clusterId: string): Promise<Diagnosis[]> {
  const { endpoints } = connection;
  if (endpoints.length === 1) return [];
  // An endpoint without a scheme uses TLS if another one does.
  const usesTls = endpoints.some((each) => parseEndpoint(each).secure === true);
  const failures = await Promise.all(
    endpoints.map(async (endpoint): Promise<Diagnosis[]> => {
      const url = usesTls && parseEndpoint(endpoint).secure === undefined ? `https://${endpoint}` : endpoint;
      try {
        const client = await connectEtcd({ ...connection, endpoints: [url] });
        client.close();
        if (client.clusterId === clusterId) return [];
        throw new EtcdError('etcd.different-clusters', 'It belongs to another etcd cluster.');
      } catch (error) {
        if (!isKlosetError(error)) throw error;
        const { code, message } = diagnoseError(error);
        return [
          {
            severity: 'warning',
            field: 'endpoints',
            code,
            message: `The endpoint ${endpoint} failed: ${message}`,
            advice: 'Backups use the other endpoints. Correct or remove this one.',
          },
        ];
      }
    }),
  );
  return failures.flat();
}

function diagnoseProofSetting(proof: ClusterDefinition['proof']): Diagnosis {
  return {
    severity: 'warning',
    field: 'proof',
    code: 'job.unverified',
    message: `No backup can be verified, because the setting "proof": "${proof}" asks too few members for their hashes.`,
    advice:
      proof === 'none'
        ? 'Remove that setting, unless a proxy hides the members.'
        : 'Remove that setting. With it, every backup of this cluster fails.',
  };
}

/** Finds the most serious fault of a cluster whose snapshots can be stored. */
async function findWarning(
  connection: EtcdConnection,
  { members }: ProbeView,
  isContinuous: boolean,
): Promise<Diagnosis | undefined> {
  const voters = members.filter(({ learner }) => !learner);
  const answeringIds = voters.flatMap(({ id, error }) => (error === undefined ? id : []));
  let probe: Awaited<ReturnType<typeof probeProofAndWatch>>;
  try {
    probe = await probeProofAndWatch(connection, answeringIds, { isContinuous });
  } catch (error) {
    if (!isKlosetError(error)) throw error;
    return diagnoseError(error);
  }
  const { hashErrors, watchError } = probe;
  const failingVoters = voters.flatMap(({ id, name, error }): Diagnosis[] => {
    const failure = error ?? hashErrors.get(id);
    if (failure === undefined) return [];
    return [
      {
        severity: 'warning',
        field: 'endpoints',
        code: failure.code,
        message: `The member ${name || id} cannot take part in verifying backups: ${failure.message}`,
        advice:
          error === undefined
            ? failure.advice && toServiceAdvice(failure.advice)
            : 'Check that the member is running, and add an address that reaches it to the endpoints.',
      },
    ];
  });
  const [failingVoter] = failingVoters;
  const watchFault = watchError && `Continuous backup would fail: ${watchError.message}`;
  if (failingVoter !== undefined && failingVoters.length >= voters.length / 2) {
    const sentences = [
      `No backup can be verified, because ${failingVoters.length} of ${voters.length} voters would give no hash.`,
      failingVoter.message,
      watchFault,
    ];
    return { ...failingVoter, message: sentences.filter((each) => each !== undefined).join(' ') };
  }
  if (watchError === undefined) return failingVoter;
  return { ...diagnoseError(watchError), severity: 'warning', field: 'followSeconds', message: watchFault! };
}
