export { formatBytes, formatCount, formatTime, plural } from '@etcd-kloset/errors';
export { formatDuration } from '@etcd-kloset/timing';

/** Formats `b / a` with one decimal, such as `10.8`. */
export function formatRatio(a: number, b: number): string {
  return a === 0 ? '-' : (b / a).toFixed(1);
}

/** Formats a CRC in hex like `etcdutl snapshot status`, but with leading zeros. */
export function formatHash(hash: number): string {
  return hash.toString(16).padStart(8, '0');
}
