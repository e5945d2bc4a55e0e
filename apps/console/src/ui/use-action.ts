import { notifications } from '@mantine/notifications';
import { useMutation } from '@tanstack/react-query';
import { queries } from '../api/client.ts';
import { describeError } from './error-alert.tsx';

/**
 * Wraps a request that a button triggers. It shows a notification with the result, and refetches the page's queries.
 *
 * @param describe returns the notification's text for a successful response
 */
export function useMutationWithNotification<Result, Input = void>(
  sendRequest: (input: Input) => Promise<Result>,
  describe: (result: Result) => string,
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
