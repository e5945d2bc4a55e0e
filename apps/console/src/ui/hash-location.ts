import { useSyncExternalStore } from 'react';
import { type BaseLocationHook } from 'wouter';

/**
 * Keeps the route and its filters in the URL fragment, as in `#/snapshots?cluster=prod`. The console
 * therefore works below any path, and every page has a link. wouter's own hash hook would put the filters
 * before the `#`.
 */
export const useHashLocation: BaseLocationHook = Object.assign(
  (): [string, typeof navigate] => [useSyncExternalStore(subscribe, getCurrentPath), navigate],
  {
    hrefs: (href: string) => `#${href}`,
    searchHook: useHashSearch,
  },
);

function useHashSearch(): string {
  return useSyncExternalStore(subscribe, getCurrentSearch);
}

function getCurrentPath(): string {
  return escapePercent(location.hash.replace(/^#\/?/, '/').replace(/\?.*$/s, ''));
}

function getCurrentSearch(): string {
  return escapePercent(/\?(.*)$/s.exec(location.hash)?.[1] ?? '');
}

/**
 * wouter decodes the location once, and lossily. Escaping `%` first preserves names that contain `%` or `/`.
 */
function escapePercent(text: string): string {
  return text.replaceAll('%', '%25');
}

export function navigate(to: string, { replace = false }: { replace?: boolean } = {}): void {
  history[replace ? 'replaceState' : 'pushState'](null, '', `#${to}`);
  dispatchEvent(new HashChangeEvent('hashchange'));
}

function subscribe(onChange: () => void): () => void {
  addEventListener('hashchange', onChange);
  return () => removeEventListener('hashchange', onChange);
}

/** Appends query parameters to a route, and omits those that are undefined. */
export function withQuery(
  path: string,
  query: Readonly<Record<string, string | number | undefined>>,
): string {
  const parameters = new URLSearchParams();
  for (const [name, value] of Object.entries(query))
    if (value !== undefined) parameters.set(name, String(value));
  return parameters.size === 0 ? path : `${path}?${parameters.toString()}`;
}
