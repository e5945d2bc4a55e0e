import { Button, Menu, useMantineColorScheme } from '@mantine/core';
import { notifications } from '@mantine/notifications';
import { type ReactNode } from 'react';
import { Link, useLocation } from 'wouter';
import { type Session, signOut } from '../api/session.ts';
import { explain } from '../ui/problem.tsx';
import { Views } from '../ui/views.tsx';
import { Guard } from './guard.tsx';

const VIEWS = [
  ['/', 'Clusters'],
  ['/snapshots', 'Snapshots'],
  ['/stores', 'Stores'],
  ['/events', 'Events'],
] as const;

interface LayoutProps {
  readonly who: Session['key'];
  readonly children: ReactNode;
}

export function Layout({ who, children }: LayoutProps) {
  const [address] = useLocation();
  return (
    <>
      <a className="skip" href="#main" onClick={skipToMain}>
        Skip to the content
      </a>
      <header className="top">
        <Link href="/" className="name">
          etcd-kloset
        </Link>
        <Views label="Views" views={VIEWS.map(([href, name]) => [href, name, isAt(address, href)])} />
        <WhoMenu who={who} />
      </header>
      <main id="main" tabIndex={-1}>
        <Guard address={address}>{children}</Guard>
      </main>
    </>
  );
}

function isAt(address: string, href: string): boolean {
  return href === '/' ? address === '/' || address.startsWith('/clusters/') : address.startsWith(href);
}

/** The `#` of an address names a view: it can't lead to a place on it. */
function skipToMain(event: { preventDefault: () => void }): void {
  event.preventDefault();
  document.querySelector<HTMLElement>('#main')?.focus();
}

function saySignedIn(error: unknown): void {
  const message = explain(error).detail;
  notifications.show({ color: 'red', title: 'You are still signed in', message, autoClose: false });
}

const SCHEMES = [
  ['auto', 'As the system'],
  ['light', 'Light'],
  ['dark', 'Dark'],
] as const;

function WhoMenu({ who }: Pick<LayoutProps, 'who'>) {
  const { colorScheme, setColorScheme } = useMantineColorScheme();
  return (
    <Menu position="bottom-end" width={220}>
      <Menu.Target>
        <Button variant="subtle" color="gray" size="compact-md" c="var(--mantine-color-text)" ml="auto">
          {who.name}
        </Button>
      </Menu.Target>
      <Menu.Dropdown>
        <Menu.Label>
          Signed in as {who.name}, {who.role}
        </Menu.Label>
        <Menu.Divider />
        <Menu.Label>Colours</Menu.Label>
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
        <Menu.Divider />
        <Menu.Item component="a" href="docs">
          The API
        </Menu.Item>
        <Menu.Item onClick={() => void signOut().catch(saySignedIn)}>Sign out</Menu.Item>
      </Menu.Dropdown>
    </Menu>
  );
}
