import { ActionBar, Button, Group, Modal, Stack, Switch, Text } from '@mantine/core';
import { ApiProblem } from '@etcd-kloset/client';
import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { Answer } from '../ui/answer.tsx';
import { formatCount } from '../ui/format.ts';
import { Command } from '../ui/command.tsx';
import { sayKeys } from './key-batches.ts';
import { LongText, save } from './long-text.tsx';
import { manifestsOf } from './manifests.ts';
import { type Place, useAccess } from './place.ts';

interface TakeBackProps {
  readonly place: Place;
  /** As they were then. Default: at the end of the snapshot. */
  readonly revision?: number | undefined;
  readonly time?: string | undefined;
  readonly keys: readonly string[];
  /** Whether Secrets were uncovered already. */
  readonly withSecrets?: boolean;
  readonly onClose: () => void;
}

/** Objects as a manifest, and the command that applies it: the console writes to no cluster. */
export function TakeBack({ place, revision, time, keys, withSecrets = false, onClose }: TakeBackProps) {
  const { mayShowSecrets } = useAccess(place);
  const [showSecrets, setShowSecrets] = useState(withSecrets);
  const [all, setAll] = useState(false);
  const manifest = useQuery({
    queryKey: ['snapshot', place.id, 'manifests', place.store, keys, revision, time, all, showSecrets],
    queryFn: () => manifestsOf(place, { keys, revision, time, all, showSecrets }),
    staleTime: Infinity,
  });
  const isNothing = manifest.error instanceof ApiProblem && manifest.error.code === 'look.no-object';
  const file = `${place.cluster.replaceAll(/[^\w.-]+/g, '_').slice(0, 60)}-${place.id.slice(0, 15)}.yaml`;
  return (
    <Modal
      opened
      onClose={onClose}
      size="xl"
      title={`Take back ${sayKeys(keys)}`}
      closeButtonProps={{ 'aria-label': 'Close' }}
      // It is that of the dialog, and not of the page.
      attributes={{ header: { role: 'presentation' } }}
    >
      <Stack gap="md">
        <Switch
          label="With what controllers make again"
          description="Pods of a Deployment would run twice. What was left out stands in the manifest."
          checked={all}
          onChange={(event) => setAll(event.currentTarget.checked)}
        />
        {mayShowSecrets && (
          <Switch
            label="With Secrets"
            description="That you read them is on record."
            checked={showSecrets}
            onChange={(event) => setShowSecrets(event.currentTarget.checked)}
          />
        )}
        {isNothing ? (
          <Text size="sm" role="status">
            Nothing of it can be applied like this. Secrets, and what controllers make again, come only with
            the switches above; what is no object of Kubernetes can be saved where it is shown.
          </Text>
        ) : (
          <Answer query={manifest}>
            {(text) => (
              <>
                <Group>
                  <Button data-autofocus onClick={() => save(text, file)}>
                    Download {file}
                  </Button>
                </Group>
                <div>
                  <Text size="sm" mb={4}>
                    Look at it, then apply it to the cluster. The console writes to none.
                  </Text>
                  <Command text={`kubectl apply -f ${file}`} />
                </div>
                <div>
                  <Text size="sm" mb={4}>
                    For an object that is still there and is to be just as it was:
                  </Text>
                  <Command text={`kubectl replace -f ${file}`} />
                </div>
                <LongText text={text} />
              </>
            )}
          </Answer>
        )}
      </Stack>
    </Modal>
  );
}

interface TickedProps extends Pick<TakeBackProps, 'place' | 'revision' | 'time' | 'keys'> {
  /** Of the button. */
  readonly label: string;
  readonly onUntick: () => void;
}

/** How many were ticked on a view, and what can be done with them. */
export function Ticked({ label, onUntick, ...wanted }: TickedProps) {
  const [isTaking, setTaking] = useState(false);
  return (
    <>
      <ActionBar opened={wanted.keys.length > 0} aria-label="What was ticked" withinPortal={false}>
        <Text size="sm" px="xs">
          {formatCount(wanted.keys.length)} ticked
        </Text>
        <Button size="xs" onClick={() => setTaking(true)}>
          {label}
        </Button>
        <Button size="xs" variant="default" onClick={onUntick}>
          Untick all
        </Button>
      </ActionBar>
      {isTaking && <TakeBack {...wanted} onClose={() => setTaking(false)} />}
    </>
  );
}
