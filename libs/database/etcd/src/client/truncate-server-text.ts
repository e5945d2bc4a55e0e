/** The maximum number of characters kept from a server's text, which is more than any real etcd message has. */
const MAX_LENGTH = 1000;

/** Truncates text from a server, so that it cannot flood logs, jobs or snapshot records. */
export function truncate(text: string): string {
  return text.length <= MAX_LENGTH
    ? text
    : `${text.slice(0, MAX_LENGTH)}… (${text.length - MAX_LENGTH} more characters)`;
}
