const WORDS: Readonly<Record<string, string>> = {
  'newest-proven': 'newest proven',
  'not-copied': 'not copied yet',
  followed: 'what was followed goes on from it',
  'close-together': 'close to another',
};

/** As what the rules of retention keep a snapshot: `daily, newest proven`. */
export function sayReasons(reasons: readonly string[]): string {
  return reasons.map((reason) => WORDS[reason] ?? reason).join(', ');
}
