import { Text } from '@mantine/core';

export function KeyTooLong() {
  return (
    <Text size="sm">
      This key is too long to open in the console. Read it with <code>etcd-kloset get</code>.
    </Text>
  );
}
