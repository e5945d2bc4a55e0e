import { type components } from '@etcd-kloset/client';
import { type Cluster } from '../api/clusters.ts';
import { type Store } from '../api/stores.ts';
import { formatLabels } from '../ui/cluster-labels.ts';
import { parseDuration, formatExactDuration } from '../ui/time.ts';

type Definition = components['schemas']['NewCluster'];
export type RetentionPolicy = NonNullable<Store['retentionFor']>[number];

/** The cluster form as the user has typed it. An empty credential keeps the stored one. */
export interface FormValues {
  readonly name: string;
  readonly store: string;
  readonly endpoints: string;
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
  readonly serverName: string;
  readonly user: string;
  readonly password: string;
  readonly apiServerToken: string;
  readonly cron: string;
  readonly timeZone: string;
  readonly rpo: string;
  /** The interval of continuous backup. It is empty when continuous backup is off. */
  readonly interval: string;
  /** The interval between full snapshots. It is empty when every snapshot is full. */
  readonly fullEvery: string;
  /** `name=value` pairs. */
  readonly labels: string;
  /** The stored credentials that the user wants to remove. */
  readonly removed: readonly Credential[];
}

export type Credential = 'ca' | 'cert' | 'key' | 'password' | 'apiServerToken';
export type FormErrors = Partial<Record<keyof FormValues, string>>;

export const DAILY = formatExactDuration(86_400);

export function buildInitialValues(store: string, cluster: Cluster | undefined): FormValues {
  const formatOptionalDuration = (seconds: number | undefined): string =>
    seconds === undefined ? '' : formatExactDuration(seconds);
  return {
    name: cluster?.name ?? '',
    store,
    endpoints: cluster?.endpoints.join('\n') ?? '',
    ca: '',
    cert: '',
    key: '',
    password: '',
    apiServerToken: '',
    removed: [],
    serverName: cluster?.tls?.serverName ?? '',
    user: cluster?.auth?.user ?? '',
    cron: cluster === undefined ? chooseHourlySchedule() : (cluster.schedule?.cron ?? ''),
    timeZone: cluster?.schedule?.timeZone ?? 'UTC',
    rpo: formatOptionalDuration(cluster?.objectiveSeconds),
    interval: formatOptionalDuration(cluster?.followSeconds),
    fullEvery: cluster === undefined ? DAILY : formatOptionalDuration(cluster.fullEverySeconds),
    labels: formatLabels(cluster?.labels ?? {}, '\n'),
  };
}

/** The minute is random, so that the backups of a fleet are not all due together. */
function chooseHourlySchedule(): string {
  return `${Math.floor(Math.random() * 60)} * * * *`;
}

/** Prefers a store that is not a replication target, because a target may be an archive that takes only copies. */
export function chooseDefaultStore(stores: readonly Store[]): string {
  const replicationTargetNames = new Set(
    stores.flatMap(({ copies = [] }) => copies.map(({ store }) => store)),
  );
  return (stores.find(({ name }) => !replicationTargetNames.has(name)) ?? stores[0]!).name;
}

export function parseLabels(text: string): Record<string, string> {
  const labelLineMatches = text.split('\n').map((line) => /^\s*([^=]+?)\s*=(.*)$/.exec(line));
  return Object.fromEntries(
    labelLineMatches.flatMap((pair) => (pair === null ? [] : [[pair[1]!, pair[2]!.trim()]])),
  );
}

/** Accepts endpoints as they are copied from an option, a variable, or a list in YAML or JSON. */
function parseEndpoints(text: string): string[] {
  return text
    .replace(/^\s*\[(?=\s*["'h])([^]*)\]\s*$/, '$1')
    .split(/[\s,]+/)
    .map((word) => word.replace(/^[\w-]+=|["'\p{Cf}]/gu, ''))
    .filter((word) => word !== '' && word !== '-');
}

const RPO_SECONDS = { min: 60, max: 366 * 86_400 };

/**
 * Validates the fields that the console parses itself, and the RPO range, which the API would report in seconds. The
 * API validates the rest.
 */
export function validateForm({ name, endpoints, rpo, interval, labels }: FormValues): FormErrors {
  const isInvalidDuration = (text: string): boolean =>
    text.trim() !== '' && parseDuration(text) === undefined;
  const rpoSeconds = parseDuration(rpo) ?? RPO_SECONDS.min;
  return {
    ...(name.trim() === '' && { name: 'Enter a name.' }),
    ...(parseEndpoints(endpoints).length === 0 && { endpoints: 'Enter at least one endpoint.' }),
    ...((rpoSeconds < RPO_SECONDS.min || rpoSeconds > RPO_SECONDS.max) && {
      rpo: 'Enter a duration from 1m to 366d.',
    }),
    ...(isInvalidDuration(rpo) && { rpo: 'Enter a duration such as 90m, 4h or 1d.' }),
    ...(isInvalidDuration(interval) && { interval: 'Enter a duration such as 10s or 1m.' }),
    ...validateLabels(labels),
  };
}

export function validateLabels(text: string): Pick<FormErrors, 'labels'> {
  const hasInvalidLine = text.split('\n').some((line) => line.trim() !== '' && !/^\s*[^=\s].*=/.test(line));
  return hasInvalidLine ? { labels: 'Enter one name=value pair per line.' } : {};
}

/**
 * Builds the API's definition. It starts from the existing cluster, so that fields that the form does not show are
 * preserved. The API ignores the read-only fields among them.
 */
export function toDefinition(values: FormValues, cluster: Cluster | undefined): Definition {
  const { cron, timeZone, removed: removedCredentials } = values;
  const [serverName, user] = [values.serverName.trim() || undefined, values.user.trim()];
  const getCredentialUpdate = (field: Credential): string | null | undefined =>
    values[field] || (removedCredentials.includes(field) ? null : undefined);
  const credentials = {
    ca: getCredentialUpdate('ca'),
    cert: getCredentialUpdate('cert'),
    key: getCredentialUpdate('key'),
    password: getCredentialUpdate('password'),
    apiServerToken: getCredentialUpdate('apiServerToken'),
  };
  const hasSameCredentials =
    user === (cluster?.auth?.user ?? '') && Object.values(credentials).every((each) => each === undefined);
  const { status: _, ...existingFields } = cluster ?? {};
  return {
    ...existingFields,
    name: values.name.trim(),
    store: values.store,
    endpoints: parseEndpoints(values.endpoints),
    tls: (cluster?.tls ?? serverName) === undefined ? undefined : { ...cluster?.tls, serverName },
    auth: user === '' ? undefined : { ...cluster?.auth, user },
    credentials,
    // The tag tells the client that set it whether its credentials are still the stored ones.
    credentialsTag: hasSameCredentials ? cluster?.credentialsTag : undefined,
    schedule:
      cron.trim() === '' ? undefined : { ...cluster?.schedule, cron: cron.trim(), timeZone: timeZone.trim() },
    objectiveSeconds: parseDuration(values.rpo),
    followSeconds: parseDuration(values.interval),
    fullEverySeconds: parseDuration(values.fullEvery),
    labels: parseLabels(values.labels),
  };
}

/** A store applies the first of its policies whose labels the cluster has. Returns -1 for the store's default rules. */
export function findRetentionPolicyIndex(
  policies: readonly RetentionPolicy[],
  labels: Readonly<Record<string, string>>,
): number {
  return policies.findIndex((policy) =>
    Object.entries(policy.labels).every(([name, value]) => labels[name] === value),
  );
}

/** Replaces the labels of the current policy with those of the chosen one. */
export function replaceRetentionPolicyLabels(
  policies: readonly RetentionPolicy[],
  policyIndex: number,
  text: string,
): string {
  const labels = parseLabels(text);
  const currentPolicyLabels = policies[findRetentionPolicyIndex(policies, labels)]?.labels ?? {};
  const otherLabels = Object.entries(labels).filter(([name]) => !(name in currentPolicyLabels));
  return formatLabels({ ...Object.fromEntries(otherLabels), ...policies[policyIndex]?.labels }, '\n');
}
