/**
 * A model checker for the joining of segments (docs/reference/store-format.md, "Merged segments"). The model
 * has two segments of one hour, one of which arrives late, two prunes and a reader. It explores every
 * interleaving of their steps, with any delay between them. A write may be corrupted silently.
 */

/** The safeguards of the protocol. A test turns each one off to show that it is necessary. */
interface JoiningRule {
  /** A single segment is deleted only when the joined object that contains it is an hour old. */
  readonly waits: boolean;
  /** The whole joined object is verified first. */
  readonly readsAll: boolean;
  /** Only the segments that the joined object lists are deleted, not all segments of the hour. */
  readonly goesByContent: boolean;
  /** A reader that cannot find a listed segment lists the hour again. */
  readonly looksAgain: boolean;
}

export const JOINING_RULE: JoiningRule = {
  waits: true,
  readsAll: true,
  goesByContent: true,
  looksAgain: true,
};

const HOUR = 2;
/** Sets of segments are bit masks. */
const [FIRST, LATE] = [1, 2];
const ALL = FIRST | LATE;

interface Joined {
  readonly segmentMask: number;
  readonly isIntact: boolean;
  readonly age: number;
}

/** The segments that a prune decided to join and to delete, based on its listing. */
interface Plan {
  readonly joins: number;
  readonly removes: number;
}

/** What a reader has listed, and how long ago. */
interface Reading {
  readonly alone: number;
  readonly joined: number;
  readonly age: number;
}

interface State {
  /** All segments that were ever written. */
  readonly written: number;
  readonly alone: number;
  readonly joined: readonly Joined[];
  readonly prunes: readonly (Plan | undefined)[];
  readonly reader: Reading | undefined;
}

interface Reached {
  readonly state: State;
  readonly label: string;
  readonly before: Reached | undefined;
}

/** @returns the steps that lead to data loss, if there are any, and the number of states explored */
export function searchForSegmentLoss(rule: JoiningRule): {
  readonly loss?: readonly string[];
  readonly states: number;
} {
  const initialPrunePlans = [undefined, undefined];
  const initialState = {
    written: FIRST,
    alone: FIRST,
    joined: [],
    prunes: initialPrunePlans,
    reader: undefined,
  };
  const unexploredNodes: Reached[] = [{ state: initialState, label: 'begin', before: undefined }];
  const visitedStates = new Set<string>();
  for (let node = unexploredNodes.pop(); node !== undefined; node = unexploredNodes.pop()) {
    for (const [label, next] of listNextStates(rule, node.state)) {
      if (next === 'loss' || hasLostSegment(next)) {
        const stepLabelsToLoss = [label];
        for (
          let ancestorNode: Reached | undefined = node;
          ancestorNode !== undefined;
          ancestorNode = ancestorNode.before
        )
          stepLabelsToLoss.unshift(ancestorNode.label);
        return { loss: stepLabelsToLoss, states: visitedStates.size };
      }
      const serializedState = JSON.stringify(next);
      if (visitedStates.has(serializedState)) continue;
      visitedStates.add(serializedState);
      unexploredNodes.push({ state: next, label, before: node });
    }
  }
  return { states: visitedStates.size };
}

/** Whether some segment has no intact copy left. */
function hasLostSegment({
  written: writtenSegmentsMask,
  alone: singleSegmentsMask,
  joined: joinedObjects,
}: State): boolean {
  return (writtenSegmentsMask & ~(singleSegmentsMask | getIntactSegmentsMask(joinedObjects))) !== 0;
}

function getIntactSegmentsMask(joinedObjects: readonly Joined[]): number {
  return joinedObjects.reduce((all, { segmentMask, isIntact }) => (isIntact ? all | segmentMask : all), 0);
}

function* listNextStates(rule: JoiningRule, state: State): Generator<readonly [string, State | 'loss']> {
  const { alone: singleSegmentsMask, joined: joinedObjects } = state;
  const ageByOneStep = <Of extends { readonly age: number }>(each: Of): Of => {
    return { ...each, age: Math.min(HOUR, each.age + 1) };
  };
  const agedReader = state.reader && ageByOneStep(state.reader);
  yield ['time passes', { ...state, joined: joinedObjects.map(ageByOneStep), reader: agedReader }];
  if (state.written === FIRST)
    yield ['a late one comes', { ...state, written: ALL, alone: singleSegmentsMask | LATE }];
  for (const [pruneIndex, pendingPrunePlan] of state.prunes.entries()) {
    const withPruneState = (next: Plan | undefined, change: Partial<State> = {}): State => {
      return { ...state, ...change, prunes: state.prunes.with(pruneIndex, next) };
    };
    if (pendingPrunePlan === undefined)
      yield [`prune ${pruneIndex} lists`, withPruneState(planPrune(rule, state))];
    else if (pendingPrunePlan.removes !== 0)
      yield [
        `prune ${pruneIndex} removes ${pendingPrunePlan.removes}`,
        withPruneState(
          { ...pendingPrunePlan, removes: 0 },
          { alone: singleSegmentsMask & ~pendingPrunePlan.removes },
        ),
      ];
    // A joined object with the same segments has the same name, so it is not written again.
    else if (
      pendingPrunePlan.joins === 0 ||
      joinedObjects.some(({ segmentMask }) => segmentMask === pendingPrunePlan.joins)
    )
      yield [`prune ${pruneIndex} ends`, withPruneState(undefined)];
    else
      for (const isIntact of [true, false]) {
        const joinedAfterWrite = [
          ...joinedObjects,
          { segmentMask: pendingPrunePlan.joins, isIntact, age: 0 },
        ].sort((a, b) => a.segmentMask - b.segmentMask);
        yield [
          `prune ${pruneIndex} joins ${pendingPrunePlan.joins}${isIntact ? '' : ', which goes wrong'}`,
          withPruneState(undefined, { joined: joinedAfterWrite }),
        ];
      }
  }
  yield* listReaderSteps(rule, state);
}

function planPrune(rule: JoiningRule, { alone: singleSegmentsMask, joined: joinedObjects }: State): Plan {
  let [alreadyJoinedMask, deletionMask] = [0, 0];
  for (const { segmentMask, isIntact, age } of joinedObjects) {
    alreadyJoinedMask |= segmentMask;
    const canDeleteSingleSegments = (age >= HOUR || !rule.waits) && (isIntact || !rule.readsAll);
    if (canDeleteSingleSegments) deletionMask |= rule.goesByContent ? segmentMask : ALL;
  }
  return { joins: singleSegmentsMask & ~alreadyJoinedMask, removes: deletionMask };
}

/** A reader prefers joined objects. If it finishes within an hour, it does not need to list again. */
function* listReaderSteps(rule: JoiningRule, state: State): Generator<readonly [string, State | 'loss']> {
  const { reader, alone: singleSegmentsMask, joined: joinedObjects } = state;
  if (reader === undefined) {
    const readerListing = { alone: singleSegmentsMask, joined: getIntactSegmentsMask(joinedObjects), age: 0 };
    yield ['a reader lists', { ...state, reader: readerListing }];
    return;
  }
  const listedMask = reader.alone | reader.joined;
  const relistedMask =
    rule.looksAgain && reader.age >= HOUR ? singleSegmentsMask | getIntactSegmentsMask(joinedObjects) : 0;
  const readableMask = (reader.alone & singleSegmentsMask) | reader.joined | relistedMask;
  yield ['the reader reads', (listedMask & ~readableMask) === 0 ? { ...state, reader: undefined } : 'loss'];
}
