import { bodyOf } from '@etcd-kloset/client';
import { useDebouncedValue } from '@mantine/hooks';
import { useQuery } from '@tanstack/react-query';
import { api } from '../api/client.ts';
import { describeError } from '../ui/api-messages.ts';
import { formatTimeList } from '../ui/time.ts';
import { findFieldErrors } from './form-errors.ts';
import { type FormErrors, type FormValues } from './form-values.ts';

/**
 * Previews the schedule while the user types. An invalid cron expression or time zone is returned as an error for that
 * form field.
 */
export function useSchedulePreview(values: FormValues): {
  readonly text?: string;
  readonly errors?: FormErrors;
} {
  const [cron] = useDebouncedValue(values.cron.trim(), 400);
  const [timeZone] = useDebouncedValue(values.timeZone.trim(), 400);
  const { data, error } = useQuery({
    queryKey: ['schedule-preview', cron, timeZone],
    queryFn: () => bodyOf(api.GET('/v1/schedule-preview', { params: { query: { cron, timeZone } } })),
    enabled: cron !== '',
  });
  if (error === null) return { text: data && `Next runs: ${formatTimeList(data.nextRuns)}` };
  const fieldErrors = findFieldErrors(error);
  return fieldErrors === undefined ? { text: describeError(error).detail } : { errors: fieldErrors };
}
