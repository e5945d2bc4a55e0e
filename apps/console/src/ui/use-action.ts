import { notifications } from '@mantine/notifications';
import { useMutation } from '@tanstack/react-query';
import { type ReactNode } from 'react';
import { queries } from '../api/client.ts';
import { describeError } from './api-messages.ts';

/**
 * Wraps a request that a button triggers. It shows a notification with the result, and refetches the page's queries.
 *
 * @param describe returns the notification's text for a successful response
 */
export function useMutationWithNotification<Result, Input = void>(
  sendRequest: (input: Input) => Promise<Result>,
  describe: (result: Result) => ReactNode,
) {
  return useMutation({
    mutationFn: sendRequest,
    onSuccess: (result) => {
      notifications.show({ message: describe(result) });
      // Not awaited: the button should stop spinning as soon as the action has succeeded.
      void queries.invalidateQueries();
    },
    onError: (error) => {
      const { detail, advice } = describeError(error);
      notifications.show({ color: 'red', title: detail, message: advice, autoClose: false });
    },
  });
}
