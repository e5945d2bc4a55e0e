import { Affix, Stack, Text } from '@mantine/core';
import { type UseQueryResult } from '@tanstack/react-query';
import { type ReactNode } from 'react';
import { ErrorAlert } from './error-alert.tsx';

interface QueryResultProps<Data> {
  readonly query: UseQueryResult<Data>;
  readonly children: (data: Data) => ReactNode;
}

/**
 * Renders a query's data, a loading placeholder or its error. If a refetch fails, the previous data stays in
 * place and the error floats above it.
 */
export function QueryResult<Data>({ query, children }: QueryResultProps<Data>) {
  const { data, error, refetch } = query;
  const errorAlert = error !== null && <ErrorAlert error={error} onRetry={refetch} />;
  return (
    <>
      {data === undefined ? errorAlert : errorAlert && <Affix className="floating-error">{errorAlert}</Affix>}
      {data !== undefined ? children(data) : error === null && <Loading />}
    </>
  );
}

export function Loading() {
  return (
    <Stack gap="sm" role="status" aria-label="Loading" className="delayed">
      {[60, 100, 85].map((percent) => (
        <div key={percent} className="placeholder" style={{ width: `${percent}%` }} />
      ))}
    </Stack>
  );
}

/** An empty state. The children tell the user what to do next. */
export function Empty({ title, children }: { readonly title: string; readonly children?: ReactNode }) {
  return (
    <Stack align="center" gap={4} py="xl" px="md">
      <Text fw={600}>{title}</Text>
      <Text c="dimmed" size="sm" ta="center" maw="34rem">
        {children}
      </Text>
    </Stack>
  );
}

export function NotFound() {
  return (
    <Empty title="Page not found">The link may be mistyped, or from another version of the console.</Empty>
  );
}
