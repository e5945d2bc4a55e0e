import { describeError, type KlosetError } from '@etcd-kloset/errors';
import { toServiceAdvice } from '@etcd-kloset/jobs/internal';
import { type ProbeView } from '../contract/routes/clusters.ts';

export type Diagnosis = NonNullable<ProbeView['diagnosis']>;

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

export function diagnoseError(error: KlosetError): Diagnosis {
  const { code, advice, context } = error;
  const diagnosisOverrides = CORRECTIONS[String(context['reason'])] ?? CORRECTIONS[code];
  // An etcd error about several endpoints has one line for each.
  const message = code.startsWith('etcd.') ? error.message.replaceAll(/\s*\n\s*/g, ' ') : getFirstLine(error);
  return {
    severity: 'error',
    code,
    message,
    advice: advice && toServiceAdvice(advice),
    ...diagnosisOverrides,
  };
}

function getFirstLine(error: KlosetError): string {
  return describeError(error).split('\n', 1)[0]!;
}
