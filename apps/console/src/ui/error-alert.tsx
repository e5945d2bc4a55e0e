import { ApiProblem } from '@etcd-kloset/client';
import { Alert, Button, Group, Text } from '@mantine/core';
import { isRefusal } from '../api/client.ts';
import { InlineCode } from './inline-code.tsx';

interface ErrorAlertProps {
  readonly error: unknown;
  /** If given, the alert has a Retry button, unless the API has refused the request. */
  readonly onRetry?: () => unknown;
}

/** Shows an error with the API's advice. */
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

export function describeError(error: unknown): { readonly detail: string; readonly advice?: string } {
  if (error instanceof ApiProblem) return { detail: error.message, advice: error.advice };
  // Replace the message of a failed `fetch`, because each browser words it differently and none of the wordings helps the user.
  if (error instanceof TypeError && /fetch|network|load failed/i.test(error.message)) {
    return {
      detail: 'The API is not responding.',
      advice: 'Check your network connection and that the service is running.',
    };
  }
  return { detail: error instanceof Error ? error.message : String(error) };
}
