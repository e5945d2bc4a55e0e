/** Words that a declared name must not contain, and what to write instead. See docs/reference/glossary.md. */
export const RETIRED_WORDS: readonly (readonly [pattern: RegExp, instead: string])[] = [
  [/\b(?:un)?seal(?:s|ed|er|ing)?\b/, 'encrypt, decrypt, ciphertext'],
  [/\bkeepers?\b|^keeping\b/, 'maintenance'],
  [/\bfollowed\b/, 'change log, continuous backup'],
  [/\bmoments?\b/, 'restore point'],
  [/\bobjectives?\b/, 'RPO'],
  [/\bstretch(?:es)?\b/, 'segment, revision range'],
  [/\b(?:un)?proven\b/, 'verified, unverified'],
  [/\bstand ins?\b/, 'replacement'],
  [/\bdoomed\b/, 'pending deletion'],
  [/\bsound\b/, 'intact'],
  [/\brotten\b/, 'corrupt'],
  [/\broom\b/, 'free bytes, budget'],
  [/\bturns\b/, 'concurrency limit'],
  [/\bpatience\b/, 'timeout'],
  [/\bmend(?:s|ed)?\b/, 'repair'],
  [/\brights\b/, 'permissions'],
  [/\b(?:(?:un)?told|said|says)\b/, 'reported, logged, message'],
  [/\b(?:judged|believed)\b/, 'checked, known'],
  // These are fine beside a noun, as in `wantedChunks`.
  [/^(?:whole|held|wanted|its|mine|ours|theirs)$/, 'a noun that says what the value is'],
];

/** Released or stored names, each with the paths that may declare it. */
export const RELEASED_NAMES: Readonly<Record<string, readonly string[]>> = {
  // Fields of JSON output, events, settings and Kubernetes resources.
  followed: [
    'apps/cli/src/copy/',
    'apps/controller/src/resources/',
    'libs/services/jobs/',
    'libs/store/kloset/src/prune/prune-run.ts',
  ],
  followedIgnored: ['apps/cli/src/copy/'],
  newestProven: ['apps/controller/src/resources/'],
  objective: ['apps/controller/src/resources/', 'apps/embedded/src/demo/'],
  objectiveMs: ['apps/console/src/events/'],
  objectiveSeconds: ['libs/services/platform/src/config/'],
  sound: ['libs/protection/health/src/stored-evidence.ts', 'libs/store/kloset/src/check/check-types.ts'],
  // An operation, an option and a queue.
  listMoments: ['apps/api/src/contract/'],
  keeperKeyFile: ['apps/cli/src/store/'],
  keeping: ['libs/services/jobs/'],
  // Fields that stores, key files, Secrets or Redis hold.
  keeperKey: ['apps/installer/', 'libs/store/kloset/src/keys/'],
  keeperPublicKey: ['libs/store/kloset/src/key-management/', 'libs/store/kloset/src/keys/'],
  sealed: ['libs/services/platform/src/registry/'],
  told: ['libs/protection/notify/src/state.ts'],
  held: ['libs/services/jobs/src/stores/', 'libs/store/kloset/src/repair/repair-types.ts'],
  // The interface of libs/services/jobs.
  FollowedCluster: ['libs/services/jobs/'],
  SealJob: ['libs/services/jobs/'],
  sealJobSchema: ['libs/services/jobs/'],
  getSealed: ['libs/services/jobs/'],
  replaceBySealed: ['libs/services/jobs/'],
};
