/** A word or phrase that user-facing text must not use, and what to write instead. */
export interface RetiredTerm {
  readonly pattern: RegExp;
  readonly instead: string;
}

/**
 * Matches the phrase only as ordinary words. A word that is part of an identifier, such as `store-keeper`,
 * `object.rotten`, `doomed/` or `kloset_check_sound`, does not match.
 */
function defineRetiredTerm(phrase: string, instead: string): RetiredTerm {
  const words = phrase.replaceAll(' ', String.raw`\s+`);
  return { pattern: new RegExp(String.raw`(?<![\w./=-])(?:${words})(?![\w/=]|[.-]\w)`, 'gi'), instead };
}

/** The replacements are defined in docs/reference/glossary.md. */
export const RETIRED_TERMS: readonly RetiredTerm[] = [
  defineRetiredTerm(
    '(?:bring|brings|bringing|brought|take|taken) (?:(?:it|them|(?:a|the|its) \\w+) )?back',
    'restore',
  ),
  defineRetiredTerm('can come back', 'is healthy, can be restored'),
  defineRetiredTerm('(?:is|are|all) in order', 'healthy'),
  defineRetiredTerm('(?:what|that) (?:was|is) followed', 'the change log'),
  defineRetiredTerm('stretch(?:es)?', 'segment, revision range'),
  defineRetiredTerm('(?<!(?:for a|in a|at the|the same) )moments?', 'restore point, point in time'),
  defineRetiredTerm('light (?:backup|snapshot)s?', 'incremental snapshot'),
  defineRetiredTerm('(?<!point )objectives?', 'recovery point objective (RPO)'),
  defineRetiredTerm('(?:try|tries|tried) (?:it |them )?out', 'drill, test restore'),
  defineRetiredTerm('(?<!keys )keepers?', 'maintenance key, maintenance worker'),
  defineRetiredTerm('stand-ins?', 'replacement object'),
  defineRetiredTerm('doomed', 'pending deletion'),
  defineRetiredTerm('(?:a|the|its) marks?', 'marker'),
  defineRetiredTerm('sound', 'intact'),
  defineRetiredTerm('rotten', 'corrupt'),
  defineRetiredTerm('(?:un)?seal(?:s|ed|ing)?', 'encrypt, decrypt'),
  defineRetiredTerm(
    '(?<!proof:? )(?:un)?proven',
    'verified, unverified; put the released value in quotes or backticks',
  ),
  defineRetiredTerm('room', 'disk space, memory'),
  defineRetiredTerm('(?:is|are|was|were|be) told|tells? of', 'reported, logged, emitted'),
  defineRetiredTerm('look(?:s|ed)? through', 'scan'),
  defineRetiredTerm('held against', 'verified against'),
  defineRetiredTerm('(?:is|are|was|were|be) away', 'unavailable'),
  defineRetiredTerm('rights', 'permissions'),
  defineRetiredTerm('mend(?:s|ed)?', 'repair'),
  defineRetiredTerm('patience', 'retry timeout'),
  defineRetiredTerm('anew', 'again, recreate'),
  defineRetiredTerm('whoever|somebody', 'name the actor'),
];
