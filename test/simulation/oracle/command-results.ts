/* Checks the promises of the maintenance commands. A command is judged only if nothing else has changed the store meanwhile, except a follower. */
import {
  type CheckResult,
  judgeBackup,
  listSnapshots,
  parseIdTime,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import { HostProcess } from '../model/host-process.ts';
import { scheduler } from '../runtime/scheduler.ts';
import { type SimulatedStore, type World } from '../world.ts';
import { describeAnswer, restore } from './ask-product.ts';
import {
  compareAge,
  findRestorableStates,
  idOfObject,
  type Piece,
  ROTATION_GRACE_MS,
  type StoredPiece,
} from './inventory.ts';
import { isCoveredByHash } from './judge-answer.ts';
import { StoreFacts } from './store-facts.ts';

const MAX_STORE_CLOCK_ERROR_MS = 16 * 3_600_000;

/** Returns the window whose bases `forget` leaves in the list. Without a policy, that is the whole change log. */
export function findPromisedWindowMs({ promises, hadWrongStoreClock }: World): number {
  return (
    (promises.policies.at(-1)?.windowMs ?? Infinity) - (hadWrongStoreClock ? MAX_STORE_CLOCK_ERROR_MS : 0)
  );
}

/** A backup succeeds only if it is verified and follows no data loss, and a failure names a true cause. */
export function expectRightVerdict(world: World, summary: SnapshotSummary): void {
  const facts = new StoreFacts(world, world.stores.primary);
  const { id } = summary;
  const failure = judgeBackup(summary);
  if (failure === undefined) {
    if (!isCoveredByHash(facts, world.inventory.pieces.get(id)!.state))
      world.report('a backup succeeds without a hash', id);
    if (facts.openDataLoss?.id === id && !facts.hasForeignBackup && !world.wasNewClusterConfirmed)
      world.report('a backup succeeds after a data loss', id);
  } else if (
    failure.code === 'backup.mismatch' ||
    (failure.code === 'backup.after-data-loss' && !facts.hasApparentDataLoss && !facts.hasForeignBackup)
  )
    world.report(`a backup fails with the false cause ${failure.code}`, id);
}

/** Runs a command. @returns whether it was the only one, and no object was damaged meanwhile */
async function runsAlone(world: World, command: () => Promise<unknown>): Promise<boolean> {
  const process = HostProcess.current;
  const startedAt = scheduler.now;
  const hasRival = (): boolean => [...world.commands.keys()].some((each) => each !== process);
  const [hadRival, startedCommands] = [hasRival(), world.startedCommands];
  await command();
  const objects = Object.values(world.stores).flatMap(({ storage }) => storage.written);
  return (
    !hadRival &&
    world.startedCommands === startedCommands &&
    !objects.some(({ damagedAt = 0 }) => damagedAt >= startedAt)
  );
}

/**
 * Retention keeps every state of the change log that was written within the recovery window.
 *
 * @param listedWindowMs the part of the window whose bases must be listed. A recent policy only keeps its bases from deletion
 */
export async function expectWindowKept(
  world: World,
  store: SimulatedStore,
  windowMs: number,
  command: () => Promise<unknown>,
  listedWindowMs = windowMs,
): Promise<void> {
  const before = new StoreFacts(world, store);
  if (!(await runsAlone(world, command)) || before.hasUncheckedDamage(/./)) return;
  const after = new StoreFacts(world, store);
  const windowStartMs = scheduler.now - windowMs;
  const statesToKeep = before.livePieces
    .filter(({ kind }) => kind === 'segment')
    .flatMap(({ era, states }) =>
      states.filter((state) => state.writtenAt > windowStartMs && before.restorableStates(era).has(state)),
    );
  for (const state of new Set(statesToKeep)) {
    const mayUseForgotten = state.writtenAt <= scheduler.now - listedWindowMs;
    if (isRestorableInAnyEra(after, state) || (await restoresFromAnySnapshot(after, state, mayUseForgotten)))
      continue;
    world.report(
      'retention removes a restore point of the recovery window',
      `revision ${state.revision} in ${store.name}`,
    );
    return;
  }
}

/** Scheduled maintenance keeps the recovery window, and each promised snapshot stays listed and restores exactly. */
export async function expectPromisesKept(
  world: World,
  store: SimulatedStore,
  command: () => Promise<unknown>,
): Promise<void> {
  const { promises, inventory } = world;
  const before = new StoreFacts(world, store);
  let wasAlone = false as boolean;
  // A store with a wrong clock misjudges the age of its objects by up to this time.
  const windowMs = promises.windowMs - (world.hadWrongStoreClock ? MAX_STORE_CLOCK_ERROR_MS : 0);
  await expectWindowKept(
    world,
    store,
    store.name === 'primary'
      ? windowMs
      : Math.min(...promises.policies.map((each) => each.windowMs), windowMs),
    async () => (wasAlone = await runsAlone(world, command)),
    findPromisedWindowMs(world),
  );
  if (!wasAlone || before.hasUncheckedDamage(/./) || world.hadWrongStoreClock) return;
  // A replica learns a new policy or pin only with the next copy.
  if (store.name !== 'primary' && store.copiedAt < world.decidedAt) return;
  const taken = [...inventory.pieces.values()]
    .flatMap(({ id, kind, hostTimeMs, isExtraBase, hasWarned }) =>
      kind === 'segment' ? [] : { id, timeMs: hostTimeMs!, isExtraBase, hasWarned },
    )
    .sort((a, b) => a.timeMs - b.timeMs);
  // An extra base displaces no scheduled snapshot from a rule. It competes for its own place with the requested backups.
  const promisedIds = new Set([
    ...promises.listSnapshotIds(taken.filter(({ isExtraBase }) => isExtraBase !== true)),
    ...(promises.requests.size === 0 ? promises.listSnapshotIds(taken) : []),
  ]);
  const after = new StoreFacts(world, store);
  for (const { id, state } of before.livePieces.filter((each) => each.isIntact && promisedIds.has(each.id))) {
    const answer = await restore(world, store, { snapshot: id });
    if (
      !after.pieces.some((each) => each.id === id) ||
      !('states' in answer && answer.states.includes(state))
    )
      world.report(
        'maintenance removes a promised snapshot',
        `${id} in ${store.name} gave ${describeAnswer(answer)}`,
      );
  }
}

/** The inventory knows neither the chunks that a repair has rebuilt nor the older revisions in an incremental snapshot, nor an undo under a lock. */
async function restoresFromAnySnapshot(
  { world, store }: StoreFacts,
  state: StoredPiece['state'],
  mayUseForgotten: boolean,
): Promise<boolean> {
  const lists = await world.instantly(() =>
    Promise.all(
      (mayUseForgotten ? (['kept', 'forgotten'] as const) : (['kept'] as const)).map((each) =>
        listSnapshots([store.cluster()], each),
      ),
    ),
  );
  for (const { id } of lists.flatMap(({ snapshots }) => snapshots.map(({ summary }) => summary))) {
    const answer = await restore(world, store, { snapshot: id, revision: state.revision });
    if ('states' in answer && answer.states.includes(state)) return true;
  }
  return false;
}

/** A rollback that undoes no stored write need not start a timeline, so the base snapshot may be from an earlier era. */
function isRestorableInAnyEra({ pieces }: Pick<StoreFacts, 'pieces'>, state: StoredPiece['state']): boolean {
  return findRestorableStates(
    pieces.map((piece) => ({ ...piece, era: 0 })),
    0,
  ).has(state);
}

/** A copy without a warning has the source's newest restore point, and never writes a segment that its readers ignore. */
export async function expectCopied(
  world: World,
  target: SimulatedStore,
  command: (warn: (line: string) => void) => Promise<void>,
): Promise<void> {
  const source = new StoreFacts(world, world.stores.primary);
  const [process, warnings] = [HostProcess.current, [] as string[]];
  if (!(await runsAlone(world, () => command((line) => warnings.push(line))))) return;
  for (const line of warnings) world.note(`  copy: ${line}`);
  const ignored = target.storage.written.find(
    (object) =>
      object.writer === process &&
      object.name.startsWith('followed/') &&
      world.inventory.isRevoked(target, object) &&
      !isFromSkippedHours(world, object.name),
  );
  if (ignored !== undefined) world.report('copy counts a segment that the target ignores', ignored.name);
  const { newestRestorable: newest } = source;
  const copied = new StoreFacts(world, target);
  const isRecent = newest !== undefined && scheduler.now - newest.writtenAt < 6 * 86_400_000;
  const isTargetIntact = target.storage.written.every(({ damagedAt }) => damagedAt === undefined);
  const pieces = copied.pieces.map((piece) => ({
    ...piece,
    isIntact: piece.isIntact || piece.kind === 'snapshot',
  }));
  if (isRecent && warnings.length === 0 && isTargetIntact && !isRestorableInAnyEra({ pieces }, newest))
    world.report(
      'copy silently leaves out the newest restore point',
      `revision ${newest.revision} in ${target.name}`,
    );
}

/** Whether an object is from the hours by which a slow clock has backdated a key rotation. See ../README.md. */
function isFromSkippedHours({ rotations }: World, name: string): boolean {
  const timeMs = +parseIdTime(idOfObject(name));
  return rotations.some(
    ({ datedAtMs, atMs }) =>
      atMs - datedAtMs > ROTATION_GRACE_MS && datedAtMs < timeMs && timeMs <= atMs + ROTATION_GRACE_MS,
  );
}

/** A check fails for a corrupt object and for a lost segment before an intact one, and passes for a store that was never damaged. */
export async function expectCheckResult(
  world: World,
  store: SimulatedStore,
  command: () => Promise<CheckResult>,
): Promise<void> {
  const [facts, startedAt] = [new StoreFacts(world, store), scheduler.now];
  const hasCorruptObject = [...store.storage.objects.values()].some(
    ({ damagedAt }) => damagedAt !== undefined,
  );
  const hasNewHole = findLostSegments(facts).some(({ damagedAt }) => damagedAt! > store.repairedAt);
  let result: CheckResult | undefined;
  if (!(await runsAlone(world, async () => (result = await command())))) return;
  store.checkedAt = startedAt;
  const problems = result!.problems.filter(({ kind, problem }) => kind !== 'key' && problem !== 'ended-keys');
  const messages = problems.map(({ message }) => message).join(' ');
  world.note(`  check: ${messages || 'no problem'}`);
  if (
    problems.length + result!.known.length === 0 &&
    (hasNewHole || (hasCorruptObject && store.repairedAt === 0))
  )
    world.report(`check misses a ${hasNewHole ? 'lost segment' : 'corrupt object'}`, store.name);
  if (problems.length > 0 && facts.damagedObjects(/./).length === 0 && store.name === 'primary')
    world.report('check reports damage in an intact store', messages);
}

/** A repair from a copy restores the segments that the copy has. */
export async function expectRepaired(
  world: World,
  fromCopy: boolean,
  command: () => Promise<void>,
): Promise<void> {
  const { primary, copy } = world.stores;
  const [before, startedAt] = [new StoreFacts(world, primary), scheduler.now];
  const inCopy = world.inventory.list(copy).filter(({ isIntact, kind }) => isIntact && kind === 'segment');
  const lostIds = findLostSegments(before).map(({ name }) => idOfObject(name));
  primary.repairedAt = Infinity;
  const wasAlone = await runsAlone(world, command).finally(() => (primary.repairedAt = scheduler.now));
  if (!wasAlone) return;
  primary.checkedAt = startedAt;
  const after = new StoreFacts(world, primary);
  const missing = inCopy.find(
    ({ id, state }) =>
      lostIds.includes(id) && !after.pieces.some((each) => each.isIntact && each.states.includes(state)),
  );
  // A segment with a rotated key cannot be written again, because it would be ignored.
  if (fromCopy && missing !== undefined && primary.keys.bundle.current === 1)
    world.report('repair --from leaves a lost segment', missing.id);
}

/** A prune deletes the oldest segments up to a later snapshot, and leaves no record. The loss of such a segment looks the same. */
function looksExpired({ pieces, livePieces }: StoreFacts, lost: Piece): boolean {
  const isOldest = !livePieces.some(
    (each) => each.kind === 'segment' && each.era === lost.era && compareAge(each, lost) < 0,
  );
  return (
    isOldest && pieces.some(({ kind, observedAt }) => kind === 'snapshot' && observedAt > lost.observedAt)
  );
}

/** Returns the lost objects whose absence keeps an intact later segment from being restored. */
function findLostSegments(facts: StoreFacts) {
  const { world, store, pieces } = facts;
  return store.storage.written.filter(({ name, damagedAt }) => {
    const lost = world.inventory.pieces.get(idOfObject(name));
    if (damagedAt === undefined || store.storage.objects.has(name) || lost?.kind !== 'segment') return false;
    if (looksExpired(facts, lost)) return false;
    const [now, repaired] = [
      facts.restorableStates(lost.era),
      findRestorableStates([...pieces, { ...lost, isIntact: true }], lost.era),
    ];
    return pieces.some(
      ({ kind, era, isIntact, state }) =>
        kind === 'segment' && era === lost.era && isIntact && repaired.has(state) && !now.has(state),
    );
  });
}
