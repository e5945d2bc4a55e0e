import { Alert, Button, Group, Text } from '@mantine/core';
import { isRefusal } from '../api/client.ts';
import { describeError } from './api-messages.ts';
import { InlineCode } from './inline-code.tsx';

interface ErrorAlertProps {
  readonly error: unknown;
  /** If given, the alert has a Retry button, unless the API has refused the request. */
  readonly onRetry?: () => unknown;
}

/** Shows an error with its advice. */
export function ErrorAlert({ error, onRetry }: ErrorAlertProps) {
  const { detail, advice } = describeError(error);
  return (
    <Alert color="red" variant="light" title={<InlineCode text={detail} />} role="alert">
      <Text size="sm">
        <InlineCode text={advice?.replaceAll('\n', ' ') ?? ''} />
      </Text>
      {onRetry !== undefined && !isRefusal(error) && (
        <Group mt="sm">
          <Button size="xs" variant="default" onClick={() => void onRetry()}>
            Retry
          </Button>
        </Group>
      )}
    </Alert>
  );
}
