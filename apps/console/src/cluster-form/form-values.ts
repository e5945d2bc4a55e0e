import { type components } from '@etcd-kloset/client';
import { type Cluster } from '../api/clusters.ts';
import { type Store } from '../api/stores.ts';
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

export type Credential = 'ca' | 'cert' | 'key' | 'password';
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
    removed: [],
    serverName: cluster?.tls?.serverName ?? '',
    user: cluster?.auth?.user ?? '',
    cron: cluster === undefined ? chooseHourlySchedule() : (cluster.schedule?.cron ?? ''),
    timeZone: cluster?.schedule?.timeZone ?? 'UTC',
    rpo: formatOptionalDuration(cluster?.objectiveSeconds),
    interval: formatOptionalDuration(cluster?.followSeconds),
    fullEvery: cluster === undefined ? DAILY : formatOptionalDuration(cluster.fullEverySeconds),
    labels: formatLabelLines(cluster?.labels ?? {}),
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

export function formatLabelLines(labels: Cluster['labels']): string {
  return Object.entries(labels)
    .map((pair) => pair.join('='))
    .join('\n');
}

/** Returns the name and the value of a `name=value` line, and nothing for any other line. */
function parseLabelLine(line: string): [name?: string, value?: string] {
  const [, name, value] = /^\s*([^=\s][^=]*?)\s*=(.*)$/.exec(line) ?? [];
  return [name, value?.trim()];
}

export function parseLabels(text: string): Record<string, string> {
  const pairs = text.split('\n').map(parseLabelLine);
  return Object.fromEntries(pairs.flatMap(([name, value]) => (name === undefined ? [] : [[name, value!]])));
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
export function validateForm(
  { name, endpoints, rpo, interval, labels }: FormValues,
  storedLabels?: Cluster['labels'],
): FormErrors {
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
    ...validateLabels(labels, storedLabels),
  };
}

/** @param storedLabels are accepted as they are, even if a value looks like a further label */
export function validateLabels(
  text: string,
  storedLabels: Cluster['labels'] = {},
): Pick<FormErrors, 'labels'> {
  const names = new Set<string>();
  for (const line of text.split('\n').filter((each) => each.trim() !== '')) {
    const [name, value = ''] = parseLabelLine(line);
    if (name === undefined || (/[\s,;][\w./-]+\s*=/.test(value) && storedLabels[name] !== value))
      return { labels: 'Enter one name=value pair per line.' };
    if (names.has(name)) return { labels: `The label “${name}” is given twice.` };
    names.add(name);
  }
  return {};
}

/**
 * Applies the user's edits to the cluster as it is now. A field that was changed on both sides keeps the user's value, and
 * is returned as a conflict.
 */
export function mergeEdits(
  values: FormValues,
  editedCluster: Cluster,
  currentCluster: Cluster,
): { readonly merged: FormValues; readonly conflicts: FormErrors } {
  const before = buildInitialValues(values.store, editedCluster);
  const current = buildInitialValues(values.store, currentCluster);
  const merged = { ...values };
  const conflicts: FormErrors = {};
  for (const field of Object.keys(values) as (keyof FormValues)[]) {
    if (field === 'removed' || [before[field], values[field]].includes(current[field])) continue;
    if (values[field] === before[field]) merged[field] = current[field];
    else
      conflicts[field] = `This was changed to “${current[field]}” meanwhile. Save again to use your value.`;
  }
  return { merged, conflicts };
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
  const currentLabels = policies[findRetentionPolicyIndex(policies, parseLabels(text))]?.labels;
  const chosenLabels = policies[policyIndex]?.labels ?? {};
  // The other lines stay as they were typed, even if they are invalid.
  const otherLines = text
    .split('\n')
    .filter((line) => !Object.hasOwn({ ...currentLabels, ...chosenLabels }, parseLabelLine(line)[0] ?? ''));
  return [...otherLines, formatLabelLines(chosenLabels)].filter((line) => line !== '').join('\n');
}
