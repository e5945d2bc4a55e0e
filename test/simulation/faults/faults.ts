/* Deliberate faults that measure the simulation. Each changes one module of the product while it is loaded, and never on disk. */

export interface Fault {
  readonly name: string;
  /** The module's path in the repository. */
  readonly file: string;
  /** Source text that occurs exactly once in the module. A space matches any white space. */
  readonly original: string;
  readonly replacement: string;
  /** The scenario that fails with this fault. */
  readonly caughtBy: string;
}

export const FAULTS: readonly Fault[] = [
  // Timelines and restore points
  {
    name: 'a backup ignores diverging rows',
    file: 'libs/engine/change-log/src/detect-timeline.ts',
    original:
      'checkpointComparison.hasDiverged || rowOverlap?.hasDiverged === true || (observedLastRowHash !== undefined &&',
    replacement: '(false &&',
    caughtBy: 'incident/overtaken-rollback',
  },
  {
    name: 'a reconnecting follower skips the store',
    file: 'libs/engine/change-log/src/chain-manager.ts',
    original: 'await this.#readIfStoreIsAvailable((cluster) => readLatestHistoryEnd(cluster, etcdCluster))',
    replacement: 'undefined',
    caughtBy: 'incident/unseen-rollback',
  },
  {
    name: 'a restore to a time is half a second late',
    file: 'libs/engine/catalog/src/revision-at-time.ts',
    original: 'const timeMs = time.getTime();',
    replacement: 'const timeMs = time.getTime() + 500;',
    caughtBy: 'incident/unseen-rollback',
  },
  {
    name: 'a revision comes from the undone timeline',
    file: 'libs/engine/catalog/src/resolve-revision.ts',
    original: 'currentTimelineMatch?.base ?? nearestSnapshot',
    replacement: 'revisionLocations[0]?.base ?? nearestSnapshot',
    caughtBy: 'incident/overtaken-rollback',
  },
  {
    name: 'a shared name causes no warning',
    file: 'libs/engine/catalog/src/resolve-restore-point.ts',
    original: 'return otherClusterSnapshotId === undefined',
    replacement: 'return true',
    caughtBy: 'incident/other-cluster-first',
  },
  // Retention
  {
    name: 'retention forgets the base after a gap',
    file: 'libs/engine/retention/src/base-snapshots.ts',
    original: '.reachedRevision < targetRevision) base = undefined;',
    replacement: '.reachedRevision < 0) base = undefined;',
    caughtBy: 'incident/gap',
  },
  {
    name: 'retention keeps no base snapshot',
    file: 'libs/engine/retention/src/decide-needed.ts',
    original: "keep(id, 'followed');",
    replacement: ';',
    caughtBy: 'incident/gap',
  },
  {
    name: 'a flood of snapshots displaces earlier ones',
    file: 'libs/engine/retention/src/choose-snapshots-to-keep.ts',
    original: 'selectFirstPerInterval(timely, getIntervalMs)',
    replacement: 'timely',
    caughtBy: 'hold/flood',
  },
  {
    name: 'a requested backup has no lifetime',
    file: 'libs/engine/retention/src/decide-needed.ts',
    original: "yield [snapshot.id, 'requested'];",
    replacement: ';',
    caughtBy: 'policies/locked',
  },
  {
    name: 'a mass deletion holds nothing',
    file: 'libs/engine/retention/src/change-log-needs.ts',
    original: ', ...deletionsMs',
    replacement: '',
    caughtBy: 'hold/mass-deletion',
  },
  {
    name: 'the change log expires while a violation is open',
    file: 'libs/engine/retention/src/decide-needed.ts',
    original: '...incidents.map((each) => findHeldWindow(history, policy, each, now)),',
    replacement: '',
    caughtBy: 'misuse/weaker-policy',
  },
  {
    name: "a host's confirmation releases what an incident holds",
    file: 'libs/engine/retention/src/incidents.ts',
    original: "(role === 'keeper' && !needsOwner)",
    replacement: "role === 'keeper'",
    caughtBy: 'misuse/own-agreement',
  },
  {
    name: 'pin entries expire after 400 days',
    file: 'libs/store/kloset/src/journal/entry-lifetimes.ts',
    original: 'pin: DECISION,',
    replacement: 'pin: RECORD,',
    caughtBy: 'hold/old-pin',
  },
  {
    name: 'a pin cannot be extended',
    file: 'libs/store/kloset/src/markers/record-decisions.ts',
    original: 'until: until?.toISOString(),',
    replacement: 'until: hasOlderMarker ? now.toISOString() : until?.toISOString(),',
    caughtBy: 'months/routine',
  },
  {
    name: 'a hold never ends',
    file: 'libs/engine/retention/src/change-log-needs.ts',
    original: 'continuationsMs.length === 0 ? incidentMs : Math.min(...continuationsMs);',
    replacement: '+now;',
    caughtBy: 'hold/closed',
  },
  {
    name: 'the bases of all stored segments stay listed',
    file: 'libs/engine/retention/src/forget.ts',
    original: 'const isWindowKnown =',
    replacement: 'const isWindowKnown = false; const ignored =',
    caughtBy: 'policies/locked',
  },
  {
    name: 'the window begins an hour late',
    file: 'libs/engine/retention/src/change-log-needs.ts',
    original: '+now - recoveryWindowMs,',
    replacement: '+now - recoveryWindowMs + HOUR_MS,',
    caughtBy: 'policies/unlocked',
  },
  {
    name: "a request ignores the policy's longest lifetime",
    file: 'libs/engine/retention/src/decide-needed.ts',
    original: 'Math.min(keepForMs, maxKeepForMs)',
    replacement: 'keepForMs',
    caughtBy: 'policies/locked',
  },
  {
    name: 'a marker is judged by a policy that had not reached its store',
    file: 'libs/engine/retention/src/applied-policy.ts',
    original: 'entry.storedAt <= time',
    replacement: 'entry.time <= time',
    caughtBy: 'policies/late',
  },
  {
    name: 'a restore ignores forgotten bases',
    file: 'libs/engine/catalog/src/expired-bases.ts',
    original: 'listing.markers.forgotten.length === 0',
    replacement: 'true',
    caughtBy: 'months/routine',
  },
  // Prune
  {
    name: 'prune does not record the gap after a hold',
    file: 'libs/store/kloset/src/prune/prune-change-log.ts',
    original: 'const mayLeaveGap = !dryRun',
    replacement: 'const mayLeaveGap = false',
    caughtBy: 'hold/closed',
  },
  {
    name: 'prune deletes the segments between the window and its base',
    file: 'libs/store/kloset/src/prune/prune-change-log.ts',
    original: '!isNeeded(object) && +object.modified <= arrivedSinceMs',
    replacement: '+object.modified <= arrivedSinceMs',
    caughtBy: 'incident/old-base',
  },
  {
    name: 'prune deletes originals without verifying the merged object',
    file: 'libs/store/kloset/src/prune/prune-change-log.ts',
    original: '!(await isJoinedObjectIntact(cluster, containingObject, signal))',
    replacement: 'false',
    caughtBy: 'incident/corrupt-merged-object',
  },
  {
    name: 'prune deletes needed chunks',
    file: 'libs/store/kloset/src/prune/prune-run.ts',
    original: "isNeeded: (kind: NeededObject['kind'], digest: string) => boolean = () => true;",
    replacement: "get isNeeded() { return (kind) => kind !== 'chunk'; } set isNeeded(ignored) {}",
    caughtBy: 'incident/old-base',
  },
  // Locks
  {
    name: 'locks are renewed only after half of the period',
    file: 'libs/store/kloset/src/locks/lock-schedule.ts',
    original: "share === 'whole' ? periodMs : periodMs / 2",
    replacement: 'periodMs / 2',
    caughtBy: 'months/routine',
  },
  {
    name: 'locks have no margin for the next backup',
    file: 'libs/store/kloset/src/locks/lock-schedule.ts',
    original: 'promisedUntilMs + MAX_EXTENSION_GAP_MS',
    replacement: 'promisedUntilMs - DAY_MS',
    caughtBy: 'months/routine',
  },
  {
    name: 'the locks of the change log are not extended',
    file: 'libs/store/kloset/src/locks/object-locks.ts',
    original: 'await listNeededSegments(plan, days, now, signal)',
    replacement: '[]',
    caughtBy: 'misuse/short-window',
  },
  {
    name: 'forgotten snapshots stay locked forever',
    file: 'libs/engine/retention/src/locks.ts',
    original: '(id) => !needed.snapshots.has(id)',
    replacement: '() => false',
    caughtBy: 'months/routine',
  },
  {
    name: "a host's forgetting lets locks expire",
    file: 'libs/engine/retention/src/locks.ts',
    original: '(id) => !needed.snapshots.has(id)',
    replacement: '() => true',
    caughtBy: 'misuse/forget',
  },
  {
    name: 'a host trusts another host to extend the locks',
    file: 'libs/protection/tasks/src/due-tasks.ts',
    original: '+ ownExtensionMs',
    replacement: '+ Infinity',
    caughtBy: 'misuse/short-window',
  },
  // Policy
  {
    name: "a maintenance key can write the owner's policy",
    file: 'libs/store/kloset/src/policy/read-policy.ts',
    original: 'claimsStrongerRole ? {',
    replacement: 'false ? {',
    caughtBy: 'misuse/policy-as-owner',
  },
  {
    name: "a host's forgetting counts as the owner's",
    file: 'libs/engine/retention/src/read-history.ts',
    original: "(signer === 'owner' || stored.signer !== 'owner')",
    replacement: 'true',
    caughtBy: 'misuse/forget',
  },
  // Journal
  {
    name: 'hidden entries are not listed',
    file: 'libs/store/kloset/src/journal/journal.ts',
    original: 'if (includeHidden)',
    replacement: 'if (false)',
    caughtBy: 'misuse/hidden-policy',
  },
  {
    name: 'the locks of decisions are not extended',
    file: 'libs/store/kloset/src/journal/entry-lifetimes.ts',
    original: 'isDecisionEntry(object) ||',
    replacement: '',
    caughtBy: 'months/routine',
  },
  {
    name: 'an undo does not override a locked marker',
    file: 'libs/store/kloset/src/markers/snapshot-decisions.ts',
    original: "?.body.action === 'unforget'",
    replacement: '=== null',
    caughtBy: 'months/routine',
  },
];

export function applyFault({ name, file, original, replacement }: Fault, source: string): string {
  const pattern = original.replaceAll(/[$()*+.?[\\\]^{|}]/g, '\\$&').replaceAll(' ', '\\s*');
  const parts = source.split(new RegExp(pattern));
  if (parts.length !== 2)
    throw new Error(
      `The fault "${name}" matches ${parts.length - 1} places in ${file}. Adapt it in test/simulation/faults/faults.ts.`,
    );
  return parts.join(replacement);
}
