import { Button, Menu, useMantineColorScheme } from '@mantine/core';
import { notifications } from '@mantine/notifications';
import { type ReactNode } from 'react';
import { Link, useLocation } from 'wouter';
import { type Session, signOut, useHasRole, useIsLimitedToClusters } from '../api/session.ts';
import { describeError } from '../ui/api-messages.ts';
import { NavTabs } from '../ui/nav-tabs.tsx';
import { usesUtc, setTimeZoneAndReload } from '../ui/time.ts';
import { ErrorBoundary } from './error-boundary.tsx';
import { OutageBanner } from '../problems/outage-banner.tsx';

const PAGES = [
  ['/', 'Clusters'],
  ['/jobs', 'Jobs'],
  ['/snapshots', 'Snapshots'],
  ['/stores', 'Stores'],
  ['/events', 'Events'],
  ['/audit', 'Audit'],
] as const;

interface LayoutProps {
  readonly user: Session['key'];
  readonly children: ReactNode;
}

export function Layout({ user, children }: LayoutProps) {
  const [currentRoute] = useLocation();
  const isAdmin = useHasRole('admin');
  const pages =
    !useIsLimitedToClusters() && isAdmin ? [...PAGES, ['/notifications', 'Notifications'] as const] : PAGES;
  return (
    <>
      <a className="skip" href="#main" onClick={skipToMain}>
        Skip to content
      </a>
      <header className="top">
        <Link href="/" className="name">
          etcd-kloset
        </Link>
        <NavTabs
          label="Main"
          tabs={pages.map(([href, name]) => [href, name, isCurrentPage(currentRoute, href)])}
        />
        <UserMenu user={user} />
      </header>
      {currentRoute !== '/' && <OutageBanner />}
      <main id="main" tabIndex={-1}>
        <ErrorBoundary address={currentRoute}>{children}</ErrorBoundary>
      </main>
    </>
  );
}

function isCurrentPage(currentRoute: string, href: string): boolean {
  return href === '/' ? /^\/($|clusters\/|add-cluster)/.test(currentRoute) : currentRoute.startsWith(href);
}

/**
 * Skips to the main content by script, because the URL fragment holds the route and an ordinary `#main` link would
 * leave the page.
 */
function skipToMain(event: { preventDefault: () => void }): void {
  event.preventDefault();
  document.querySelector<HTMLElement>('#main')?.focus();
}

function reportFailedSignOut(error: unknown): void {
  const message = describeError(error).detail;
  notifications.show({ color: 'red', title: 'You are still signed in', message, autoClose: false });
}

const SCHEMES = [
  ['auto', 'System'],
  ['light', 'Light'],
  ['dark', 'Dark'],
] as const;

function UserMenu({ user }: Pick<LayoutProps, 'user'>) {
  const { colorScheme, setColorScheme } = useMantineColorScheme();
  return (
    <Menu position="bottom-end" width={220}>
      <Menu.Target>
        <Button variant="subtle" color="gray" size="compact-md" c="var(--mantine-color-text)" ml="auto">
          {user.name}
        </Button>
      </Menu.Target>
      <Menu.Dropdown>
        <Menu.Label>
          Signed in as {user.name} ({user.roles.join(', ')})
        </Menu.Label>
        <Menu.Divider />
        <Menu.Label>Theme</Menu.Label>
        <Menu.RadioGroup
          value={colorScheme}
          onChange={(scheme) => setColorScheme(scheme as typeof colorScheme)}
        >
          {SCHEMES.map(([scheme, name]) => (
            <Menu.RadioItem key={scheme} value={scheme}>
              {name}
            </Menu.RadioItem>
          ))}
        </Menu.RadioGroup>
        <Menu.Label>Time zone</Menu.Label>
        <Menu.RadioGroup
          value={usesUtc() ? 'utc' : 'local'}
          onChange={(zone) => setTimeZoneAndReload(zone as 'utc' | 'local')}
        >
          <Menu.RadioItem value="utc">UTC</Menu.RadioItem>
          <Menu.RadioItem value="local">This browser’s zone</Menu.RadioItem>
        </Menu.RadioGroup>
        <Menu.Divider />
        <Menu.Item component="a" href="docs">
          API reference
        </Menu.Item>
        <Menu.Item onClick={() => void signOut().catch(reportFailedSignOut)}>Sign out</Menu.Item>
      </Menu.Dropdown>
    </Menu>
  );
}
