import { useDocumentTitle } from '@mantine/hooks';
import { escapeInvisibleCharacters } from './printable.ts';

/** Sets the title of the browser tab. */
export function usePageTitle(title: string): void {
  useDocumentTitle(`${escapeInvisibleCharacters(title)} · etcd-kloset`);
}
