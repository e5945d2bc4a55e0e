export { formatBytes, formatCount, formatTime, formatCountWithNoun } from '@etcd-kloset/errors';
export { formatDuration } from '@etcd-kloset/timing';

/** Formats `numerator / denominator` with one decimal, such as `10.8`. */
export function formatRatio(denominator: number, numerator: number): string {
  return denominator === 0 ? '-' : (numerator / denominator).toFixed(1);
}

/** Formats a CRC in hex like `etcdutl snapshot status`, but with leading zeros. */
export function formatCrcAsHex(hash: number): string {
  return hash.toString(16).padStart(8, '0');
}
