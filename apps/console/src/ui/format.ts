/* These functions avoid `Intl`, because loading its locale data would take much of the first page's one-second budget. */

const BYTES = ['B', 'kB', 'MB', 'GB', 'TB', 'PB'];

/** Formats bytes in powers of 1000, as the CLI does: `25.4 MB`. */
export function formatBytes(bytes: number): string {
  let [amount, unitIndex] = [bytes, 0];
  for (; amount >= (unitIndex === 0 ? 1000 : 999.95) && unitIndex < BYTES.length - 1; unitIndex++)
    amount /= 1000;
  return `${amount.toFixed(unitIndex === 0 ? 0 : 1)} ${BYTES[unitIndex]!}`;
}

/** Formats a count with English separators, whatever the browser's language: `6,900`. */
export function formatCount(count: number): string {
  return String(count).replaceAll(/\B(?=(\d{3})+$)/g, ',');
}

/** `1 snapshot`, `2 snapshots`. */
export function formatCountWithNoun(count: number, singular: string, pluralForm = `${singular}s`): string {
  return `${formatCount(count)} ${count === 1 ? singular : pluralForm}`;
}

const UNITS = [
  ['d', 86_400],
  ['h', 3600],
  ['min', 60],
  ['s', 1],
] as const;

/** `3 d`, `12 min`, `40 s`. A duration of one or two hours or days includes the next smaller unit: `1 h 20 min`. */
export function formatDuration(seconds: number): string {
  const wholeSeconds = Math.max(0, Math.round(seconds));
  const unitIndex = Math.max(
    UNITS.findIndex(([, secondsPerUnit]) => wholeSeconds >= secondsPerUnit),
    0,
  );
  const [unit, unitSeconds] = wholeSeconds === 0 ? UNITS[3] : UNITS[unitIndex]!;
  const unitCount = Math.floor(wholeSeconds / unitSeconds);
  const smallerUnit = UNITS[unitIndex + 1];
  const smallerUnitCount =
    smallerUnit === undefined || unitSeconds < 3600 || unitCount >= 3
      ? 0
      : Math.floor((wholeSeconds % unitSeconds) / smallerUnit[1]);
  return smallerUnitCount === 0
    ? `${unitCount} ${unit}`
    : `${unitCount} ${unit} ${smallerUnitCount} ${smallerUnit![0]}`;
}

/** `3 h ago`, `in 12 min`, `just now`. */
export function formatRelativeTime(time: string, now = Date.now()): string {
  const secondsFromNow = (Date.parse(time) - now) / 1000;
  if (Math.abs(secondsFromNow) < 5) return 'just now';
  return secondsFromNow < 0
    ? `${formatDuration(-secondsFromNow)} ago`
    : `in ${formatDuration(secondsFromNow)}`;
}

/** Only these first words are capitalized. Any other may be a name, such as etcd or the name of a store, and keeps its case. */
const SENTENCE_START = /^(?=(the|an?|no|there|this|revision|snapshot) )./;

/** Adds the capital letter and the full stop that messages from the libraries and the operating system often lack. */
export function asSentence(message: string): string {
  const text = message.replace(SENTENCE_START, (letter) => letter.toUpperCase());
  return /[.!?…]$/.test(text) ? text : `${text}.`;
}

/** Compares names in natural order, so that `prod-9` comes before `prod-10`. */
export function compareNatural(a: string, b: string): number {
  const [firstSortKey, secondSortKey] = [a, b].map((name) =>
    name.toLowerCase().replaceAll(/\d+/g, (digits) => digits.padStart(20, '0')),
  );
  return Number(firstSortKey! > secondSortKey!) - Number(firstSortKey! < secondSortKey!);
}

/** `a, b, c and 4 more`. */
export function formatTruncatedNameList(names: readonly string[], limit = 5): string {
  const shownNames = names.slice(0, limit).join(', ');
  return names.length > limit ? `${shownNames} and ${formatCount(names.length - limit)} more` : shownNames;
}
