import { bodyOf } from '@etcd-kloset/client';
import { Button, Group, Stack, Textarea } from '@mantine/core';
import { useState } from 'react';
import { api } from '../api/client.ts';
import { type Cluster } from '../api/clusters.ts';
import { useMutationWithNotification } from '../ui/use-action.ts';
import { findFieldErrors } from './form-errors.ts';
import { formatLabelLines, parseLabels, validateLabels } from './form-values.ts';

/** Assigns the labels of a cluster that backs itself up. */
export function LabelsForm({ cluster: { name, labels } }: { readonly cluster: Cluster }) {
  const [text, setText] = useState(() => formatLabelLines(labels));
  const [error, setError] = useState<string>();
  const saveMutation = useMutationWithNotification(
    () => {
      const removed = Object.fromEntries(Object.keys(labels).map((key) => [key, null]));
      return bodyOf(
        api.PATCH('/v1/clusters/{cluster}', {
          params: { path: { cluster: name } },
          body: { labels: { ...removed, ...parseLabels(text) } },
        }),
      );
    },
    () => 'The labels are saved.',
  );
  const validateAndSave = (): void => {
    const message = validateLabels(text, labels).labels;
    setError(message);
    if (message === undefined)
      saveMutation.mutate(undefined, { onError: (refusal) => setError(findFieldErrors(refusal)?.labels) });
  };
  return (
    <Stack gap="xs" maw={920}>
      <Textarea
        label="Labels"
        description="One name=value pair per line. Labels select who can see the cluster, and which channels get its alerts."
        rows={3}
        spellCheck={false}
        value={text}
        error={error}
        onChange={(event) => setText(event.currentTarget.value)}
      />
      <Group>
        <Button loading={saveMutation.isPending} onClick={validateAndSave}>
          Save labels
        </Button>
      </Group>
    </Stack>
  );
}
