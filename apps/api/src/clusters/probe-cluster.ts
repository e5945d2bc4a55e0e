import { describeError, type KlosetError } from '@etcd-kloset/errors';
import { probeForBackup } from '@etcd-kloset/backup';
import { type ProbeView } from '../contract/routes/clusters.ts';

type Diagnosis = NonNullable<ProbeView['diagnosis']>;

/**
 * Connects to a cluster and reports its members, and the first problem that would affect a backup. A cluster that cannot be
 * reached is a result, not an error.
 */
export async function probeAndDiagnose(
  loadConnection: Parameters<typeof probeForBackup>[0],
): Promise<ProbeView> {
  const { probe, obstacle } = await probeForBackup(loadConnection);
  if (probe === undefined) {
    const diagnosis = diagnoseError(obstacle);
    const { code, message, advice } = diagnosis;
    return { reachable: false, error: { code, message, advice }, diagnosis, members: [], errors: [] };
  }
  const { accessError, ...facts } = probe;
  const view = {
    reachable: true,
    ...facts,
    members: facts.members.map((member) => ({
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
  return { ...view, diagnosis: obstacle ? { ...diagnoseError(obstacle), severity } : findVoterWarning(view) };
}

/**
 * The field to correct, by the reason or the code of an etcd error. Where the error's own advice names command-line options,
 * the entry has advice for API users.
 */
const CORRECTIONS: Readonly<Record<string, Pick<Diagnosis, 'field' | 'advice'>>> = {
  'unknown-ca': { field: 'credentials.ca', advice: "Provide the CA that signed the members' certificates." },
  'wrong-name': { field: 'tls.serverName' },
  'client-certificate-required': {
    field: 'credentials.cert',
    advice: 'Provide a client certificate and its private key.',
  },
  'client-certificate-rejected': { field: 'credentials.cert' },
  'plain-port': { field: 'endpoints' },
  'tls-port': { field: 'endpoints', advice: 'Write https:// before the endpoint, and provide the CA.' },
  handshake: {
    field: 'credentials.cert',
    advice: 'Check that this port uses TLS, and that the cluster accepts the client certificate.',
  },
  'wrong-password': { field: 'credentials.password', advice: 'Check the user and the password.' },
  'user-missing': {
    field: 'auth.user',
    advice: 'Provide a user with the root role, or a client certificate whose common name is such a user.',
  },
  'etcd.permission-denied': { field: 'auth.user' },
  'etcd.unreachable': { field: 'endpoints' },
  'etcd.no-leader': { field: 'endpoints' },
  'etcd.timeout': { field: 'endpoints' },
  'etcd.different-clusters': { field: 'endpoints' },
  'etcd.endpoint-not-allowed': { field: 'endpoints' },
};

function diagnoseError(error: KlosetError): Diagnosis {
  const { code, advice, context } = error;
  const diagnosisOverrides = CORRECTIONS[String(context['reason'])] ?? CORRECTIONS[code];
  // An etcd error about several endpoints has one line for each.
  const message = code.startsWith('etcd.') ? error.message.replaceAll(/\s*\n\s*/g, ' ') : getFirstLine(error);
  return { severity: 'error', code, message, advice, ...diagnosisOverrides };
}

function getFirstLine(error: KlosetError): string {
  return describeError(error).split('\n', 1)[0]!;
}

/** Without an answer from each voter, a backup cannot be fully verified. */
function findVoterWarning({ members }: ProbeView): Diagnosis | undefined {
  const failingVoter = members.find(({ learner, error }) => !learner && error !== undefined);
  if (failingVoter?.error === undefined) return undefined;
  return {
    severity: 'warning',
    field: 'endpoints',
    code: failingVoter.error.code,
    message: `The member ${failingVoter.name || failingVoter.id} cannot take part in verifying backups: ${failingVoter.error.message}`,
    advice: 'Check that the member is running, and add an address that reaches it to the endpoints.',
  };
}
