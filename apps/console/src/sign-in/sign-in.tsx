import { Button, Card, Center, Code, Divider, TextInput, Stack, Text, Title } from '@mantine/core';
import { useMutation } from '@tanstack/react-query';
import { useState } from 'react';
import { useLocation, useSearch } from 'wouter';
import { API_URL } from '../api/client.ts';
import { signIn, hasSessionEnded } from '../api/session.ts';
import { ErrorAlert } from '../ui/error-alert.tsx';
import { usePageTitle } from '../ui/page-title.ts';

interface SignInProps {
  /** The OpenID Connect provider, if one is configured. */
  readonly openid: { readonly name: string } | undefined;
}

export function SignIn({ openid: openidProvider }: SignInProps) {
  usePageTitle('Sign in');
  const [key, setKey] = useState('');
  const signInMutation = useMutation({ mutationFn: signIn });
  // The user may paste a link into this tab before signing in.
  useLocation();
  useSearch();
  const returnFragment = encodeURIComponent(location.hash);
  return (
    <Center component="main" mih="100dvh" p="md">
      <Card withBorder w="100%" maw={400} p="lg">
        <Stack>
          <Title order={1}>etcd-kloset</Title>
          {hasSessionEnded() && (
            <Text size="sm" role="status">
              You were signed out because your session expired or your access was removed.
            </Text>
          )}
          {openidProvider !== undefined && (
            <>
              <Button component="a" href={`${API_URL}/v1/session/openid?return=${returnFragment}`}>
                Sign in with {openidProvider.name}
              </Button>
              <Divider label="or with an API key" />
            </>
          )}
          <form
            onSubmit={(event) => {
              event.preventDefault();
              signInMutation.mutate(key.trim());
            }}
          >
            <Stack>
              <TextInput
                type="password"
                label="API key"
                description={
                  <>
                    Starts with <Code>ek_</Code>. The browser stores a session cookie, not the key.
                  </>
                }
                autoComplete="current-password"
                required
                withAsterisk={false}
                data-autofocus
                value={key}
                onChange={(event) => setKey(event.currentTarget.value)}
              />
              {signInMutation.error !== null && <ErrorAlert error={signInMutation.error} />}
              <Button
                type="submit"
                variant={openidProvider === undefined ? 'filled' : 'default'}
                loading={signInMutation.isPending}
              >
                Sign in
              </Button>
            </Stack>
          </form>
          <Text size="xs" c="dimmed">
            An administrator can create a key with{' '}
            <Code>etcd-kloset services api-key --name me --role viewer</Code>
          </Text>
        </Stack>
      </Card>
    </Center>
  );
}
