import { type JsonObject } from '@etcd-kloset/kubernetes';
import { type ObjectChange } from '../incident/object-changes.ts';
import { build, listSteps, plan, toChange, toEdit } from '../spec-support/plan-in-cluster.ts';

function claim(uid: string, volumeName: string, phase: string, storage = '1Gi'): JsonObject {
  const spec = { ...(volumeName !== '' && { volumeName }), resources: { requests: { storage } } };
  return { ...build('PersistentVolumeClaim', 'data', { uid }, spec), status: { phase } };
}

/** @param holder the name and UID of the claim */
function volume(phase: string, holder?: [string, string], policy = 'Retain'): JsonObject {
  const claimRef = holder && { claimRef: { namespace: 'shop', name: holder[0], uid: holder[1] } };
  const spec = { ...claimRef, capacity: { storage: '5Gi' }, persistentVolumeReclaimPolicy: policy };
  return { ...build('PersistentVolume', 'disk', {}, spec), status: { phase } };
}

const OLD_CLAIM = claim('old', 'disk', 'Bound');
const BOUND = volume('Bound', ['data', 'old']);
const RELEASED = volume('Released', ['data', 'old']);
const STRAY = volume('Available', ['other', '']);
const LOST = claim('old', 'disk', 'Lost');
const ELSEWHERE = claim('new', 'empty', 'Bound');
const deletedClaim = toChange('deleted', OLD_CLAIM);
const erasedVolume = toChange('deleted', volume('Bound', ['data', 'old'], 'Delete'));

it.each<[string, ObjectChange[], JsonObject[], RegExp]>([
  [
    'a claim on another volume',
    [deletedClaim],
    [ELSEWHERE, RELEASED],
    /^none data: .*volume empty, but its old data is on the volume disk.*run this command again/,
  ],
  [
    'a claim that names its released volume',
    [deletedClaim],
    [claim('new', 'disk', 'Pending'), RELEASED],
    /^bind data$/,
  ],
  [
    'a claim that names its available volume',
    [deletedClaim],
    [claim('new', 'disk', 'Pending'), volume('Available')],
    /^bind data$/,
  ],
  ['a claim without a volume', [deletedClaim], [claim('new', '', 'Pending'), RELEASED], /^bind data$/],
  [
    'a claim that may not fit its volume',
    [deletedClaim],
    [claim('new', '', 'Pending', '9Gi'), RELEASED],
    /^none data: .*is not bound, but its old data/,
  ],
  ['a claim whose volume is gone', [deletedClaim], [ELSEWHERE], /^none data: The volume disk .* was deleted/],
  [
    'a claim whose volume was erased',
    [erasedVolume, deletedClaim],
    [claim('new', '', 'Pending')],
    /^none data: The volume disk .* was deleted/,
  ],
  [
    'a claim that an earlier run has restored with its erased volume',
    [erasedVolume, deletedClaim],
    [claim('new', 'disk', 'Bound'), volume('Bound', ['data', 'new'], 'Delete')],
    /^none data: Its volume disk was deleted.*Check that the storage still exists/,
  ],
  [
    'a claim that an earlier run has restored with its retained volume',
    [toChange('deleted', BOUND), deletedClaim],
    [claim('new', 'disk', 'Bound'), volume('Bound', ['data', 'new'])],
    /^none data$/,
  ],
  [
    'a claim whose volume has another one',
    [deletedClaim],
    [ELSEWHERE, volume('Bound', ['other', 'x'])],
    /^none data: .*now belongs to the claim shop\/other/,
  ],
  ['a claim that is bound again', [deletedClaim], [claim('new', 'disk', 'Bound')], /^none data$/],
  ['a volume that names a missing claim', [toEdit(BOUND, STRAY)], [LOST, STRAY], /^bind disk$/],
  [
    'a volume that names a claim which may use it',
    [toEdit(BOUND, STRAY)],
    [LOST, STRAY, build('PersistentVolumeClaim', 'other')],
    /^none disk: .*now belongs to/,
  ],
  [
    'a volume whose claim is gone',
    [toEdit(BOUND, volume('Available'))],
    [volume('Available')],
    /^bind disk: Its claim shop\/data was deleted/,
  ],
  [
    'a volume whose claim has moved',
    [toEdit(BOUND, BOUND)],
    [ELSEWHERE, RELEASED],
    /^none disk: .*revert the claim's earlier deletion/,
  ],
  [
    'a released volume that was made available',
    [toEdit(RELEASED, volume('Available'))],
    [volume('Available')],
    /^bind disk$/,
  ],
  ['a volume that is still bound', [toEdit(BOUND, BOUND)], [OLD_CLAIM, BOUND], /^none disk$/],
])('the plan repairs or reports the binding of %s', async (_, changes, live, step) => {
  expect(listSteps(await plan(changes, live)).at(-1)).toMatch(step);
});

it('a restored volume is bound to the claim that has outlived it', async () => {
  expect((await plan([erasedVolume], [LOST])).steps).toMatchObject([
    { action: 'create', binding: { claim: 'shop/data', volume: 'disk' }, problems: [] },
  ]);
});

it('a released volume is retained even if only a person can bind it', async () => {
  const { volumesToRetain } = await plan(
    [deletedClaim],
    [ELSEWHERE, volume('Released', ['data', 'old'], 'Delete')],
  );
  expect(volumesToRetain).toMatchObject([{ name: 'disk', policy: 'Delete' }]);
});

it('a bound claim is reported if its volume was deleted after the incident', async () => {
  const result = await plan([toEdit(BOUND, BOUND), deletedClaim], [claim('new', 'disk', 'Bound')]);
  expect(listSteps(result).at(-1)).toMatch(/^none data: The volume disk .* was deleted/);
});

it('a binding that may not be read is unknown', async () => {
  expect(listSteps(await plan([deletedClaim], [ELSEWHERE], {}, /persistentvolumes\//))).toEqual([
    'none data: Its binding cannot be checked: forbidden',
  ]);
});

it.each([[[]], [['volumes']]] as const)(
  'a volume that may not be read does not count as deleted, with --recreate %j',
  async (recreate) => {
    const live = [claim('new', 'disk', 'Bound')];
    const result = await plan(
      [toEdit(BOUND, BOUND), deletedClaim],
      live,
      { recreate },
      /persistentvolumes\//,
    );
    expect(listSteps(result)).toEqual(['none disk: It cannot be read: forbidden', 'none data']);
  },
);
