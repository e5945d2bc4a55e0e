import { KlosetStoreError } from '../errors.ts';
import { isFrozenClass, type LifecycleRule, type Storage } from '@etcd-kloset/storage';

/** A bucket lifecycle rule that deletes or archives objects that the store needs. */
export interface HarmfulRule {
  /** The rule's id in the bucket. */
  readonly rule: string;
  readonly does: 'delete' | 'freeze';
  readonly afterDays: number;
  /** An explanation for the user, in complete sentences. */
  readonly message: string;
  /** True if the rule destroys the store or makes backups fail. False if it only delays restores. */
  readonly isFatal: boolean;
}

const MEBIBYTE = 1024 * 1024;

/**
 * The objects that snapshots or backups need however old they are, with their name pattern (`*` matches one
 * character) and largest size. Notes, reports and root file copies are not listed, because they are renewed
 * or expendable.
 */
const NEEDED_OBJECTS = [
  { what: 'kloset.json', name: 'kloset.json', maxBytes: 1024 },
  { what: 'key files', name: `keys/${'*'.repeat(100)}`, maxBytes: MEBIBYTE },
  ...(
    [
      ['snapshots', 'snapshots', 64 * MEBIBYTE],
      ['tables', 'tables', 64 * MEBIBYTE],
      ['chunks', 'chunks', Infinity],
      ['configurations', 'config', MEBIBYTE],
      ['retention markers', 'forgotten', MEBIBYTE],
      ['retention markers', 'pinned', MEBIBYTE],
      ['repair markers', 'replaced', MEBIBYTE],
      ['repair markers', 'incomplete', MEBIBYTE],
    ] as const
  ).map(([description, folder, maxBytes]) => ({
    what: description,
    name: `clusters/${'*'.repeat(32)}/${folder}/${'*'.repeat(64)}`,
    maxBytes,
  })),
];

/**
 * A rule that archives chunks sooner than this is fatal, because even recent snapshots would need a
 * retrieval.
 */
const EARLY_DAYS = 30;

/**
 * Finds the lifecycle rules that delete or archive objects that the store needs. Rows are deduplicated, so
 * the newest snapshot can need the oldest chunks.
 *
 * @returns undefined if the rules cannot be read; see `Lifecycle`
 * @throws StorageError if the storage is unavailable
 */
export async function findHarmfulRules(
  storage: Storage,
  signal?: AbortSignal,
): Promise<readonly HarmfulRule[] | undefined> {
  const rules = storage.lifecycle === undefined ? [] : await storage.lifecycle.readRules({ signal });
  return rules?.flatMap((rule) => describeRuleIfHarmful(rule, storage));
}

/**
 * Checks the lifecycle rules before a new store is created.
 *
 * @returns a warning for each harmful rule that is not fatal, or one warning if the rules are unknown
 * @throws KlosetStoreError `store.endangered` if a rule is fatal
 */
export async function requireNoFatalLifecycleRules(
  storage: Storage,
  signal?: AbortSignal,
): Promise<string[]> {
  const harmfulRules = await findHarmfulRules(storage, signal);
  if (harmfulRules === undefined)
    return [
      "The bucket's lifecycle rules cannot be read. Make sure that none of them deletes objects of the store.",
    ];
  const fatalRule = harmfulRules.find(({ isFatal }) => isFatal);
  if (fatalRule === undefined) return harmfulRules.map(({ message }) => message);
  throw new KlosetStoreError(
    'store.endangered',
    `A store in ${storage.url} would not be safe. ${fatalRule.message}`,
    {
      advice: 'Change the rule, or use a bucket or prefix that it does not apply to.',
      context: { rule: fatalRule.rule },
    },
  );
}

function describeRuleIfHarmful(
  rule: LifecycleRule,
  { cold: coldStorage }: Pick<Storage, 'cold'>,
): HarmfulRule[] {
  const { id, does: action, storageClass, afterDays } = rule;
  if (action === 'move' && !isFrozenClass(storageClass) && rule.mayFreeze !== true) return [];
  const affectedObjectKinds = new Set(
    NEEDED_OBJECTS.filter(
      ({ name, maxBytes }) => canPatternStartWith(name, rule.prefix) && rule.minBytes <= maxBytes,
    ).map(({ what: objectKindLabel }) => objectKindLabel),
  );
  // If the store URL selects a cold class for chunks, the owner wants them archived.
  if (action === 'move' && isFrozenClass(coldStorage?.chunkClass)) affectedObjectKinds.delete('chunks');
  if (affectedObjectKinds.size === 0) return [];
  const affectedText = [...affectedObjectKinds].join(', ');
  // In the access tiers of INTELLIGENT_TIERING, each read restarts the period.
  const withoutBeingReadPhrase = storageClass?.endsWith('_ACCESS') === true ? ' without being read' : '';
  const timePhrase =
    afterDays === 0 ? 'on a certain date' : `after ${afterDays} days${withoutBeingReadPhrase}`;
  const ruleSubjectPhrase = `The lifecycle rule ${JSON.stringify(id)} of the bucket`;
  if (action === 'delete') {
    const message = `${ruleSubjectPhrase} deletes ${affectedText} ${timePhrase}. Data is deduplicated, so even the newest snapshot needs the oldest of these objects. Remove the rule or exclude the store from it.`;
    return [{ rule: id, does: action, afterDays, message, isFatal: true }];
  }
  if (rule.mayFreeze === true) {
    const message = `${ruleSubjectPhrase} moves ${affectedText} to ${storageClass!} ${timePhrase}. If the bucket archives unread objects in that class, backups and restores will fail later. Checking this requires the permission s3:GetIntelligentTieringConfiguration.`;
    return [{ rule: id, does: 'freeze', afterDays, message, isFatal: false }];
  }
  const affectsOnlyChunks = affectedObjectKinds.size === 1 && affectedObjectKinds.has('chunks');
  const message = affectsOnlyChunks
    ? `${ruleSubjectPhrase} moves chunks to ${storageClass!} ${timePhrase}. Restoring any snapshot, even the newest, then requires a thaw first.`
    : `${ruleSubjectPhrase} moves ${affectedText} to ${storageClass!} ${timePhrase}, where they cannot be read, so backups and listings will fail. Limit the rule to chunks or, better, remove it and set chunk-class in the store URL.`;
  return [
    { rule: id, does: 'freeze', afterDays, message, isFatal: !affectsOnlyChunks || afterDays < EARLY_DAYS },
  ];
}

function canPatternStartWith(pattern: string, prefix: string): boolean {
  const matchesCharacter = (character: string, at: number): boolean =>
    pattern[at] === '*' ? character !== '/' : pattern[at] === character;
  return Array.from(prefix).every(matchesCharacter);
}
