import { bodyOf, type components } from '@etcd-kloset/client';
import {
  Group,
  Button,
  Card,
  NativeSelect,
  SimpleGrid,
  Stack,
  Switch,
  Text,
  Textarea,
  TextInput,
  Title,
} from '@mantine/core';
import { notifications } from '@mantine/notifications';
import { useMutation } from '@tanstack/react-query';
import { type ReactNode, useRef, useState } from 'react';
import { flushSync } from 'react-dom';
import { api, queries } from '../api/client.ts';
import { type Cluster } from '../api/clusters.ts';
import { type Store } from '../api/stores.ts';
import { clusterQuery } from '../cluster/cluster-queries.ts';
import { ConnectionTestResult } from '../cluster/members-table.tsx';
import { formatRetentionRules } from '../snapshot/retention-text.ts';
import { ErrorAlert } from '../ui/error-alert.tsx';
import { findFieldErrors, toFormErrors } from './form-errors.ts';
import {
  chooseDefaultStore,
  DAILY,
  type Credential,
  type FormValues,
  type FormErrors,
  buildInitialValues,
  mergeEdits,
  parseLabels,
  validateForm,
  toDefinition,
  findRetentionPolicyIndex,
  replaceRetentionPolicyLabels,
} from './form-values.ts';
import { NameWarning } from './name-warning.tsx';
import { useSchedulePreview } from './next-runs.ts';
import { PemField } from './pem-field.tsx';

interface ClusterFormProps {
  readonly stores: readonly Store[];
  /** The cluster to edit. Without it, the form adds a cluster and starts its first backup. */
  readonly cluster?: Cluster;
  readonly onSaved: (name: string) => void;
}

const PEM_FIELDS = [
  ['ca', 'CA certificate', '/etc/kubernetes/pki/etcd/ca.crt'],
  ['cert', 'Client certificate', '/etc/kubernetes/pki/etcd/healthcheck-client.crt'],
  ['key', 'Client private key', '/etc/kubernetes/pki/etcd/healthcheck-client.key'],
] as const;

/** A change to one of these form fields makes the result of the connection test obsolete. */
const CONNECTION_FIELDS = ['endpoints', 'ca', 'cert', 'key', 'serverName', 'user', 'password', 'removed'];

export function ClusterForm({ stores, onSaved, ...props }: ClusterFormProps) {
  // The user's edits are the differences from this version, so later polls must not replace it.
  const [cluster, setCluster] = useState(props.cluster);
  const [values, setValues] = useState(() =>
    buildInitialValues(cluster?.store ?? chooseDefaultStore(stores), cluster),
  );
  const formRef = useRef<HTMLFormElement>(null);
  const [errors, setErrors] = useState<FormErrors>({});
  const schedulePreview = useSchedulePreview(values);
  /** The form is longer than a screen, so the first error must come into view. */
  const showErrors = (newErrors: FormErrors = {}): void => {
    flushSync(() => setErrors(newErrors));
    formRef.current?.querySelector<HTMLElement>('[aria-invalid="true"]')?.focus();
  };
  const showApiErrors = (error: unknown): void => showErrors(findFieldErrors(error));
  const connectionTestMutation = useMutation({
    mutationFn: () => {
      const { endpoints, onlyEndpoints, allowedEndpoints, tls, auth, credentials, followSeconds, proof } =
        toDefinition(values, cluster);
      const body = {
        endpoints: endpoints ?? [],
        onlyEndpoints,
        allowedEndpoints,
        tls,
        auth,
        credentials,
        followSeconds,
        proof,
        credentialsFrom: cluster?.name,
      };
      return bodyOf(api.POST('/v1/connection-tests', { body }));
    },
    onSuccess: ({ diagnosis }) =>
      setErrors(
        toFormErrors(
          diagnosis?.field === undefined
            ? []
            : [{ at: diagnosis.field, message: 'Check this field: see the test result below.' }],
        ),
      ),
    onError: showApiErrors,
    // Do not keep the mutation in the cache, because its request holds a private key.
    gcTime: 0,
  });
  const saveMutation = useMutation({
    mutationFn: async () => {
      if (cluster === undefined) return saveCluster(toDefinition(values, undefined), undefined);
      const current = await queries.query({ ...clusterQuery(cluster.name), staleTime: 0, retry: false });
      const { merged, conflicts } = mergeEdits(values, cluster, current);
      setCluster(current);
      setValues(merged);
      showErrors(conflicts);
      return Object.keys(conflicts).length > 0
        ? undefined
        : saveCluster(toDefinition(merged, current), current);
    },
    onSuccess: async (saved) => {
      if (saved === undefined) return;
      const { name, warnings = [] } = saved;
      for (const message of warnings) notifications.show({ message, color: 'yellow', autoClose: false });
      await queries.invalidateQueries({ queryKey: ['clusters'] });
      onSaved(name);
    },
    onError: showApiErrors,
    gcTime: 0,
  });
  const applyChanges = (changes: Partial<FormValues>): void => {
    setValues((before) => ({ ...before, ...changes }));
    if (CONNECTION_FIELDS.some((field) => field in changes)) connectionTestMutation.reset();
    setErrors((before) =>
      Object.fromEntries(Object.entries(before).filter(([field]) => !(field in changes))),
    );
  };
  const bindField = (field: Exclude<keyof FormValues, 'removed'>) => ({
    value: values[field],
    error: errors[field] ?? schedulePreview.errors?.[field],
    onChange: (event: { readonly currentTarget: { readonly value: string } }) =>
      applyChanges({ [field]: event.currentTarget.value }),
  });
  const hasStoredCredential = (field: Credential): boolean =>
    cluster?.storedCredentials?.fields.includes(field) === true && !values.removed.includes(field);
  const store = stores.find(({ name }) => name === values.store);
  const retentionPolicies = store?.retentionFor ?? [];
  const submitForm = (event: { preventDefault: () => void }): void => {
    event.preventDefault();
    const newErrors = validateForm(values, cluster?.labels);
    showErrors(newErrors);
    if (Object.keys(newErrors).length === 0) saveMutation.mutate();
  };
  const testConnection = (): void => {
    const { endpoints: endpointsError } = validateForm(values);
    if (endpointsError === undefined) connectionTestMutation.mutate();
    else showErrors({ endpoints: endpointsError });
  };
  return (
    <Stack renderRoot={(root) => <form {...root} ref={formRef} onSubmit={submitForm} />} gap="lg" maw={920}>
      {cluster?.join?.hosts === undefined && (
        <FormSection title="Connection">
          {cluster === undefined && (
            <TextInput
              label="Name"
              description="Backups are stored under this name. It cannot be changed later."
              required
              maw={440}
              {...bindField('name')}
            />
          )}
          {cluster === undefined && <NameWarning name={values.name} />}
          <Textarea
            label="Endpoints"
            description="The client URLs of the etcd members, one per line."
            placeholder="https://10.0.0.1:2379"
            required
            rows={3}
            spellCheck={false}
            {...bindField('endpoints')}
          />
          <SimpleGrid cols={{ base: 1, sm: 3 }}>
            {PEM_FIELDS.map(([field, label, examplePath]) => (
              <PemField
                key={field}
                label={label}
                example={examplePath}
                value={values[field]}
                error={errors[field]}
                isStored={hasStoredCredential(field)}
                onChange={(pem) => applyChanges({ [field]: pem })}
                onRemove={() => applyChanges({ removed: [...values.removed, field] })}
              />
            ))}
            <TextInput label="TLS server name" placeholder="Optional" {...bindField('serverName')} />
            <TextInput label="etcd user" placeholder="Optional" autoComplete="off" {...bindField('user')} />
            <TextInput
              label="etcd password"
              type="password"
              placeholder={hasStoredCredential('password') ? 'Stored. Leave empty to keep it.' : 'Optional'}
              autoComplete="new-password"
              {...bindField('password')}
            />
          </SimpleGrid>
          <Text size="xs" c="dimmed">
            Credentials are stored encrypted and are never shown again. If you change the endpoints, enter the
            key and the password again.
          </Text>
          <Group>
            <Button variant="default" loading={connectionTestMutation.isPending} onClick={testConnection}>
              Test connection
            </Button>
          </Group>
          <RequestError error={connectionTestMutation.error} />
          {connectionTestMutation.data !== undefined && (
            <ConnectionTestResult probe={connectionTestMutation.data} />
          )}
        </FormSection>
      )}
      <FormSection title="Backups">
        <SimpleGrid cols={{ base: 1, sm: 3 }}>
          <TextInput
            label="Schedule"
            description="Cron syntax. Empty: manual backups only."
            {...bindField('cron')}
          />
          <TextInput
            label="Schedule time zone"
            description="For example Europe/Berlin."
            {...bindField('timeZone')}
          />
          <TextInput
            label="Recovery point objective (RPO)"
            description="Alert when the last backup is older."
            placeholder="From the schedule, or 50h"
            {...bindField('rpo')}
          />
        </SimpleGrid>
        <Text size="sm" role="status" c="dimmed" mih="1.45em">
          {schedulePreview.text}
        </Text>
        <NativeSelect
          label="Read the whole database"
          description="The snapshots in between are incremental. They are verified and restored like the others."
          data={[
            { value: '', label: 'For every snapshot' },
            ...[...new Set([DAILY, values.fullEvery || DAILY])].map((value) => ({
              value,
              label: `Every ${value}`,
            })),
          ]}
          maw={440}
          {...bindField('fullEvery')}
        />
        <Switch
          label="Continuous backup"
          description="Stores every write, for point-in-time recovery, the list of deleted objects and mass-deletion alerts."
          checked={values.interval !== ''}
          onChange={(event) => applyChanges({ interval: event.currentTarget.checked ? '1m' : '' })}
        />
        {values.interval !== '' && (
          <NativeSelect
            label="Store changes every"
            description="A disaster can lose the changes of one interval."
            data={[...new Set(['1s', '10s', '30s', '1m', '5m', values.interval])]}
            maw={320}
            {...bindField('interval')}
          />
        )}
      </FormSection>
      <FormSection title="Storage">
        <SimpleGrid cols={{ base: 1, sm: 2 }}>
          <NativeSelect
            label="Store"
            description="It cannot be changed later."
            data={stores.map(({ name }) => name)}
            disabled={cluster !== undefined}
            {...bindField('store')}
          />
          <NativeSelect
            label="Retention"
            description="The store’s configuration defines the retention policies."
            data={[
              { value: '-1', label: `${formatRetentionRules(store?.retention)} (default)` },
              ...retentionPolicies.map(({ rules }, index) => ({
                value: String(index),
                label: formatRetentionRules(rules),
              })),
            ]}
            value={String(findRetentionPolicyIndex(retentionPolicies, parseLabels(values.labels)))}
            onChange={(event) =>
              applyChanges({
                labels: replaceRetentionPolicyLabels(
                  retentionPolicies,
                  Number(event.currentTarget.value),
                  values.labels,
                ),
              })
            }
          />
        </SimpleGrid>
        <Textarea
          label="Labels"
          description="One name=value pair per line. Labels select the retention policy, and who can see the cluster."
          rows={3}
          spellCheck={false}
          {...bindField('labels')}
        />
      </FormSection>
      <RequestError error={saveMutation.error} />
      <Group>
        <Button type="submit" loading={saveMutation.isPending}>
          {cluster === undefined ? 'Add cluster and back up' : 'Save changes'}
        </Button>
      </Group>
    </Stack>
  );
}

async function saveCluster(
  definition: components['schemas']['NewCluster'],
  existing: Cluster | undefined,
): Promise<Cluster> {
  const path = { cluster: definition.name };
  if (existing !== undefined) {
    const ifMatchHeader = { 'if-match': `"${existing.version}"` };
    return bodyOf(
      api.PUT('/v1/clusters/{cluster}', { params: { path, header: ifMatchHeader }, body: definition }),
    );
  }
  const addedCluster = await bodyOf(api.POST('/v1/clusters', { body: definition }));
  // The cluster exists even if the request for its first backup fails. Its page then shows that it has no backup, and
  // offers to start one.
  await api.POST('/v1/clusters/{cluster}/backups', { params: { path } }).catch(() => undefined);
  return addedCluster;
}

/** Shows an error that does not belong to a field. */
function RequestError({ error }: { readonly error: unknown }) {
  return error !== null && findFieldErrors(error) === undefined && <ErrorAlert error={error} />;
}

function FormSection({ title, children }: { readonly title: string; readonly children: ReactNode }) {
  return (
    <Card withBorder component="section" aria-label={title}>
      <Stack gap="sm">
        <Title order={2}>{title}</Title>
        {children}
      </Stack>
    </Card>
  );
}
