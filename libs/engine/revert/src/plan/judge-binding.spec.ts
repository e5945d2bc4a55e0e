import { type JsonObject } from '@etcd-kloset/kubernetes';
import { type ObjectChange } from '../incident/object-changes.ts';
import { withFields } from '../objects/object-fields.ts';
import { build, toChange, toEdit } from '../spec-support/plan-in-cluster.ts';
import { judgeBinding, type LiveObjects, type Pair } from './judge-binding.ts';

function claim(uid: string, volumeName: string, phase: string, spec: JsonObject = {}): JsonObject {
  const fields = { volumeName, resources: { requests: { storage: '1Gi' } }, ...spec };
  return { ...build('PersistentVolumeClaim', 'data', { uid }, fields), status: { phase } };
}

/** @param holder the name and UID of the claim */
function volume(phase: string, holder?: [string, string], policy = 'Retain'): JsonObject {
  const claimRef = holder && { claimRef: { namespace: 'shop', name: holder[0], uid: holder[1] } };
  const spec = { ...claimRef, capacity: { storage: '5Gi' }, persistentVolumeReclaimPolicy: policy };
  return { ...build('PersistentVolume', 'disk', {}, spec), status: { phase } };
}

const terminating = (object: JsonObject): JsonObject =>
  withFields(object, 'metadata', { deletionTimestamp: '2027-01-01T12:00:00Z' });
const unbound = (spec?: JsonObject): JsonObject => claim('new', '', 'Pending', spec);

const OLD_CLAIM = claim('old', 'disk', 'Bound');
const LOST = claim('old', 'disk', 'Lost');
const RESTORED = claim('new', 'disk', 'Bound');
const PENDING = claim('new', 'disk', 'Pending');
const ELSEWHERE = claim('new', 'empty', 'Bound');
const BOUND = volume('Bound', ['data', 'old']);
const REBOUND = volume('Bound', ['data', 'new']);
const RELEASED = volume('Released', ['data', 'old']);
const AVAILABLE = volume('Available');
const STRAY = volume('Available', ['other', '']);
const TAKEN = volume('Bound', ['other', 'x']);

/** What the incident changed. The provisioner has erased a deleted volume unless its reclaim policy was Retain. */
const INCIDENTS = {
  'deleted the claim': { claim: toChange('deleted', OLD_CLAIM) },
  'deleted both': { claim: toChange('deleted', OLD_CLAIM), volume: toChange('deleted', BOUND) },
  'erased both': {
    claim: toChange('deleted', OLD_CLAIM),
    volume: toChange('deleted', volume('Bound', ['data', 'old'], 'Delete')),
  },
  'deleted the volume': { volume: toChange('deleted', volume('Bound', ['data', 'old'], 'Delete')) },
  'edited the claim': { claim: toEdit(OLD_CLAIM, OLD_CLAIM) },
  'freed the volume': { volume: toEdit(BOUND, AVAILABLE) },
  'freed a released volume': { volume: toEdit(RELEASED, AVAILABLE) },
  'redirected the volume': { volume: toEdit(BOUND, STRAY) },
} satisfies Record<string, Incident>;

interface Incident {
  readonly claim?: ObjectChange;
  readonly volume?: ObjectChange;
}

const PROBLEMS = {
  doubt: /Check that the storage still exists/,
  erased: /--recreate volumes accepts a new volume/,
  'no claim': /^Its claim shop\/data was deleted/,
  'other volume': /but its old data is on the volume disk/,
  'still old': /already restored with its old volume disk/,
  taken: /now belongs to the claim shop\/other/,
  terminating: /^The volume disk is terminating/,
};

/** Lists the verdict's writes, which are `bind`, `reserve` and `retain`, and the names of its problems. */
function judge(incident: Incident, live: LiveObjects, recreate: readonly 'volumes'[]): string {
  const toStep = (change: ObjectChange | undefined, object: JsonObject | undefined): Pair['claimStep'] =>
    change && {
      change,
      live: object,
      action: object === undefined ? 'create' : 'none',
      edits: [],
      restoresOwners: false,
      mayRecreate: false,
      conflicts: [],
      problems: [],
    };
  const pair = {
    claim: 'shop/data',
    volume: 'disk',
    claimStep: toStep(incident.claim, live.claim),
    volumeStep: toStep(incident.volume, live.volume === 'unknown' ? undefined : live.volume),
  };
  const { binding, releasedVolume, problems } = judgeBinding(pair, live, { recreate });
  return [
    ...(binding === undefined ? [] : [binding.isOnlyReserved === true ? 'reserve' : 'bind']),
    ...(releasedVolume === undefined ? [] : ['retain']),
    ...problems.map(
      (text) => Object.entries(PROBLEMS).find(([, pattern]) => pattern.test(text))?.[0] ?? text,
    ),
  ].join(', ');
}

type Case = [
  incident: keyof typeof INCIDENTS,
  situation: string,
  claim: LiveObjects['claim'],
  volume: LiveObjects['volume'],
  verdict: string,
  verdictWithRecreate?: string,
];

// prettier-ignore
const CASES: Case[] = [
  ['deleted the claim', 'its volume is released', undefined, RELEASED, 'bind'],
  ['deleted the claim', 'its volume is gone', undefined, undefined, ''],
  ['deleted the claim', 'it is bound again to a volume that was not read', RESTORED, 'unknown', ''],
  ['deleted the claim', 'it is bound again', RESTORED, REBOUND, ''],
  ['deleted the claim', 'it is bound to a volume that is gone', RESTORED, undefined, '', 'still old'],
  ['deleted the claim', 'it waits for a volume that is gone', PENDING, undefined, 'erased', 'still old'],
  ['deleted the claim', 'it waits for its released volume', PENDING, RELEASED, 'bind, retain'],
  ['deleted the claim', 'it waits for its available volume', PENDING, AVAILABLE, 'bind'],
  ['deleted the claim', 'it waits for its terminating volume', PENDING, terminating(RELEASED), 'terminating'],
  ['deleted the claim', 'another claim has its volume', PENDING, TAKEN, 'taken'],
  ['deleted the claim', 'a new one has no volume', unbound(), RELEASED, 'bind, retain'],
  ['deleted the claim', 'a new one has another size', unbound({ resources: { requests: { storage: '9Gi' } } }), RELEASED, 'retain, other volume'],
  ['deleted the claim', 'a new one has another class', unbound({ storageClassName: 'fast' }), RELEASED, 'retain, other volume'],
  ['deleted the claim', 'a new one wants a block device', unbound({ volumeMode: 'Block' }), RELEASED, 'retain, other volume'],
  ['deleted the claim', 'a new one wants another access mode', unbound({ accessModes: ['ReadWriteMany'] }), RELEASED, 'retain, other volume'],
  ['deleted the claim', 'a new one has another volume', ELSEWHERE, RELEASED, 'retain, other volume'],
  ['deleted the claim', 'a new one has another volume, and the old one is available', ELSEWHERE, AVAILABLE, 'reserve, other volume'],
  ['deleted the claim', 'a new one has another volume, and the old one is gone', ELSEWHERE, undefined, 'erased', ''],
  ['edited the claim', 'its volume is gone', LOST, undefined, 'erased', ''],
  ['deleted both', 'neither exists', undefined, undefined, 'bind', ''],
  ['deleted both', 'a new claim has no volume', unbound(), undefined, 'bind'],
  ['deleted both', 'an earlier run has restored them', RESTORED, REBOUND, '', 'still old'],
  ['erased both', 'neither exists', undefined, undefined, 'bind', ''],
  ['erased both', 'a new claim has no volume', unbound(), undefined, 'erased', ''],
  ['erased both', 'an earlier run has restored only the claim', PENDING, undefined, 'erased', 'still old'],
  ['erased both', 'an earlier run has not bound them', PENDING, RELEASED, 'bind, retain, doubt', 'bind, retain, still old'],
  ['erased both', 'an earlier run has restored them', RESTORED, REBOUND, 'doubt', 'still old'],
  ['deleted the volume', 'its claim has outlived it', LOST, undefined, 'bind'],
  ['deleted the volume', 'its claim is gone', undefined, undefined, 'no claim'],
  ['freed the volume', 'it is bound again', OLD_CLAIM, BOUND, ''],
  ['freed the volume', 'its claim is lost', LOST, AVAILABLE, 'bind'],
  ['freed the volume', 'its claim is gone', undefined, AVAILABLE, 'reserve, no claim'],
  ['freed the volume', 'its claim is terminating', terminating(LOST), AVAILABLE, 'reserve, no claim'],
  ['freed the volume', 'another claim has taken it', LOST, TAKEN, 'taken'],
  ['freed a released volume', 'it is still available', undefined, AVAILABLE, 'reserve'],
  ['freed a released volume', 'it is reserved again', undefined, RELEASED, ''],
  ['redirected the volume', 'the other claim does not exist', LOST, STRAY, 'bind'],
];

it.each(CASES)('the incident %s, and %s', (incident, _, claim, volume, verdict, ...rest) => {
  expect(judge(INCIDENTS[incident], { claim, volume }, [])).toBe(verdict);
  expect(judge(INCIDENTS[incident], { claim, volume }, ['volumes'])).toBe(rest[0] ?? verdict);
});

it.each([
  ['has another volume', 'own', 'bind'],
  ['uses it', 'disk', 'taken'],
  ['has no volume yet', '', 'taken'],
])('the incident redirected the volume to a claim that %s', (_, volumeName, verdict) => {
  const holderClaim = build('PersistentVolumeClaim', 'other', {}, { volumeName });
  expect(judge(INCIDENTS['redirected the volume'], { claim: LOST, volume: STRAY, holderClaim }, [])).toBe(
    verdict,
  );
});
