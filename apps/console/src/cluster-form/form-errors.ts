import { ApiProblem } from '@etcd-kloset/client';
import { type FormErrors, type FormValues } from './form-values.ts';

interface ValidationIssue {
  /** The API's path of the value, such as `body.endpoints[1]`. */
  readonly at: string;
  /** A sentence, or its predicate, such as "is not a known time zone". */
  readonly message: string;
}

/** The API's path of each field, and what the form calls its value. */
const FIELDS: readonly (readonly [path: RegExp, field: keyof FormValues, subject: string])[] = [
  [/^name/, 'name', 'The name'],
  [/^store/, 'store', 'The store'],
  [/^endpoints/, 'endpoints', 'The endpoint'],
  [/^credentials\.ca/, 'ca', 'This text'],
  [/^credentials\.cert/, 'cert', 'The client certificate'],
  [/^credentials\.key/, 'key', 'The private key'],
  [/^credentials\.password/, 'password', 'The password'],
  [/^tls\.serverName/, 'serverName', 'The server name'],
  [/^auth/, 'user', 'The user'],
  [/^(schedule\.)?cron/, 'cron', 'The schedule'],
  [/^(schedule\.)?timeZone/, 'timeZone', 'This'],
  [/^objectiveSeconds/, 'rpo', 'The RPO'],
  [/^followSeconds/, 'interval', 'The interval'],
  [/^fullEverySeconds/, 'fullEvery', 'This choice'],
  [/^labels/, 'labels', 'A label'],
];

/** Replacements for API messages that mention the API's field names or types, so that they use the form's terms instead. */
const REWORDINGS: readonly (readonly [RegExp, string])[] = [
  [
    /^must be entered again.*/,
    'must be entered again, because the endpoints, the user or the TLS settings changed',
  ],
  [/^is missing: auth\.user.*/, 'is missing: an etcd user needs a password'],
  [/^and \w+File exclude.*/, 'cannot be entered here, because this cluster reads it from a file'],
  [/^is not a configured store.*/, 'is not in the configuration of the services'],
  [/^matches no pattern of allowedEndpoints.*/, 'is not among the addresses that this cluster may use'],
  [/^Too big: expected string to have <=(\d+).*/, 'may have at most $1 characters'],
  [/^Too big: expected array to have <=(\d+).*/, 'list may have at most $1 entries'],
  [
    /^Invalid key in record.*/,
    'has a name with other characters than letters, digits, ".", "_", "/" and "-"',
  ],
];

/** Assigns the API's validation errors to form fields. A field shows its first error. */
export function toFormErrors(issues: readonly ValidationIssue[]): FormErrors {
  return Object.fromEntries(issues.flatMap(toFieldErrorEntries).reverse());
}

/**
 * Returns the errors of a rejected request by form field. Returns undefined if any error belongs to no field, so that
 * the API's own message is shown.
 */
export function findFieldErrors(error: unknown): FormErrors | undefined {
  if (!(error instanceof ApiProblem)) return undefined;
  if (error.problem?.code === 'cluster.exists') return { name: 'Another cluster has this name.' };
  const issues = error.problem?.errors ?? [];
  return issues.length > 0 && issues.every((issue) => toFieldErrorEntries(issue).length > 0)
    ? toFormErrors(issues)
    : undefined;
}

function toFieldErrorEntries({ at: issueLocation, message }: ValidationIssue): [keyof FormValues, string][] {
  const path = issueLocation.replace(/^(body|query)\./, '');
  const [, field, defaultFieldLabel] = FIELDS.find(([pattern]) => pattern.test(path)) ?? [];
  if (field === undefined) return [];
  const endpointIndex = /^endpoints\[(\d+)\]/.exec(path)?.[1];
  const fieldLabel =
    endpointIndex === undefined ? defaultFieldLabel! : `Endpoint ${Number(endpointIndex) + 1}`;
  const rewordedMessage = REWORDINGS.reduce(
    (before, [pattern, replacement]) => before.replace(pattern, replacement),
    message,
  );
  return [
    [
      field,
      (/^[A-Z]/.test(rewordedMessage) ? rewordedMessage : `${fieldLabel} ${rewordedMessage}`).replace(
        /\.?$/,
        '.',
      ),
    ],
  ];
}
