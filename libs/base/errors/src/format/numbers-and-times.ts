/** Formats numbers and times for display. Sizes are decimal: 1 MB is 1,000,000 bytes. */

const SIZE_UNITS = ['kB', 'MB', 'GB', 'TB', 'PB'] as const;

export function formatBytes(bytes: number): string {
  if (bytes < 1000) return `${bytes} B`;
  let scaledValue = bytes;
  let unitIndex = -1;
  do {
    scaledValue /= 1000;
    unitIndex++;
    // The threshold is just below 1000, because 999,950 would otherwise be rounded to 1000.0 of the smaller unit.
  } while (scaledValue >= 999.95 && unitIndex < SIZE_UNITS.length - 1);
  return `${scaledValue.toFixed(1)} ${SIZE_UNITS[unitIndex]!}`;
}

export function formatCount(count: number): string {
  return String(count).replace(/\B(?=(\d{3})+$)/g, ',');
}

/** `2026-11-24 20:11:32Z`, from RFC 3339 in UTC. */
export function formatTime(time: string): string {
  return `${time.slice(0, 10)} ${time.slice(11, 19)}Z`;
}

export function formatCountWithNoun(count: number, singular: string, many = `${singular}s`): string {
  return `${formatCount(count)} ${count === 1 ? singular : many}`;
}
