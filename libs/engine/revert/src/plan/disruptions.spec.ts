import { type JsonObject } from '@etcd-kloset/kubernetes';
import { build, listSteps, plan, toChange, toEdit } from '../spec-support/plan-in-cluster.ts';

const ownedBy = (kind: string, name: string, uid = name): JsonObject => ({
  ownerReferences: [{ apiVersion: 'apps/v1', kind, name, uid }],
});
const pods = ['a', 'b'].map((name) =>
  build(
    'Pod',
    name,
    { labels: { app: 'db' }, ...ownedBy('StatefulSet', 'db', 'new') },
    { volumes: [{ name: 'data' }] },
  ),
);
const set = (uid: string, spec: JsonObject = {}): JsonObject =>
  build(
    'StatefulSet',
    'db',
    { uid },
    {
      selector: { matchLabels: { app: 'db' } },
      volumeClaimTemplates: [{ metadata: { name: 'data' } }],
      ...spec,
    },
  );
const OUTAGE = 'that deletes everything that it owns, including its 2 pods, at once';

it.each<[string, JsonObject, boolean, string]>([
  ['the same selector', { serviceName: 'old' }, true, 'it keeps its 2 pods'],
  [
    'another template',
    { template: { old: true } },
    true,
    'a rollout replaces its 2 pods, unless they have the old template',
  ],
  ['a wider selector', { selector: { matchLabels: {} } }, true, 'it keeps its 2 pods'],
  ['another selector', { selector: { matchLabels: { app: 'old' } } }, false, OUTAGE],
  ['another claim', { volumeClaimTemplates: [{ metadata: { name: 'old' } }] }, false, OUTAGE],
])(
  'the plan says what happens to the pods of a workload that returns with %s',
  async (_, spec, keeps, disruption) => {
    const [step] = (await plan([toEdit(set('old', spec), set('new'))], [set('new'), ...pods])).steps;
    expect([step!.keepsDependents === true, step!.disruption]).toEqual([keeps, disruption]);
  },
);

it.each([
  ['first', 'bad'],
  ['second', 'good'],
])('the %s run names the pod of a StatefulSet that Kubernetes does not replace', async (_, liveImage) => {
  const withImage = (image: string): JsonObject => ({
    ...set('new', { template: { image } }),
    status: { updateRevision: image },
  });
  const unreadyPods = ['good', 'bad'].map((image) =>
    build('Pod', image, {
      labels: { 'controller-revision-hash': image },
      ...ownedBy('StatefulSet', 'db', 'new'),
    }),
  );
  const { steps } = await plan(
    [toEdit(withImage('good'), withImage('bad'))],
    [withImage(liveImage), ...unreadyPods],
  );
  expect(steps[0]!.problems).toEqual([expect.stringMatching(/kubectl delete pod -n shop bad\.$/)]);
});

it('a deletion names its pods, without their number if they may not be listed', async () => {
  const describe = async (failing?: RegExp): Promise<string | undefined> =>
    (await plan([toChange('created', set('new'))], [set('new'), ...pods], { deleteCreated: true }, failing))
      .steps[0]!.disruption;
  expect([await describe(), await describe(/pods\?/)]).toEqual(
    ['its 2 pods', 'its pods'].map(
      (text) => `also deletes everything that it owns, including ${text}, at once`,
    ),
  );
});

it('a new object that has adopted an older one is deleted without its dependents', async () => {
  const [owner, adopted] = [build('Widget', 'owner'), build('Secret', 'db', ownedBy('Widget', 'owner'))];
  const changes = [toChange('created', owner), toEdit(build('Secret', 'db'), adopted)];
  expect((await plan(changes, [owner, adopted], { deleteCreated: true })).steps.at(-1)).toMatchObject({
    action: 'delete',
    keepsDependents: true,
  });
});

it('a restored taint that evicts pods is announced', async () => {
  const [before, live] = [
    build('Node', 'a', {}, { taints: [{ key: 'a', effect: 'NoExecute' }] }),
    build('Node', 'a'),
  ];
  expect((await plan([toEdit(before, live)], [live])).steps[0]!.disruption).toContain('evicts pods');
});

it('a Node that has registered again keeps its new pod CIDR, which is named', async () => {
  const node = (uid: string, podCIDR: string, labels: JsonObject): JsonObject =>
    build('Node', 'a', { uid, labels }, { podCIDR, podCIDRs: [podCIDR] });
  const result = await plan(
    [toChange('deleted', node('old', '10.0.1.0/24', { role: 'db' }))],
    [node('new', '10.0.2.0/24', {})],
    { overwriteConflicts: true },
  );
  expect(result.steps[0]!.edits.map(({ path }) => path[0])).toEqual(['metadata']);
  expect(result.warnings).toEqual([expect.stringContaining('has the new pod CIDR 10.0.2.0/24')]);
});

it.each<Record<string, string>>([{ ip: '192.0.2.1' }, { hostname: 'lb.example.net' }])(
  'a Service that is created again names the load balancer %j that it had',
  async (ingress) => {
    const service = { ...build('Service', 'web'), status: { loadBalancer: { ingress: [ingress] } } };
    expect((await plan([toChange('deleted', service)], [])).warnings).toContainEqual(
      expect.stringContaining(`had the load balancer ${Object.values(ingress).join()}.`),
    );
  },
);

describe('the replicas that an autoscaler has set', () => {
  const managedFields = [
    { manager: 'kube-controller-manager', fieldsV1: { 'f:spec': { 'f:replicas': {} } } },
  ];
  const [before, live] = [2, 6].map((replicas) =>
    build('Deployment', 'web', { managedFields }, { replicas }),
  );

  it('stay, and are named', async () => {
    const result = await plan([toEdit(before!, live!)], [live!]);
    expect([listSteps(result), result.warnings]).toEqual([
      ['none web'],
      ['deployments shop/web keeps the replicas that its autoscaler has set: 6 in place of 2'],
    ]);
  });

  it('are reverted if the incident created the autoscaler', async () => {
    const autoscaler = build(
      'HorizontalPodAutoscaler',
      'new',
      {},
      { scaleTargetRef: { kind: 'Deployment', name: 'web' } },
    );
    expect(
      listSteps(await plan([toEdit(before!, live!), toChange('created', autoscaler)], [live!])),
    ).toContain('update web');
  });
});

describe('the advice about a terminating object', () => {
  const held = { deletionTimestamp: '2027-01-01T12:00:00Z', finalizers: ['example.com/hold'] };
  const live = build('Widget', 'a', held);

  it.each(['deleted', 'created'] as const)('quotes its finalizer if the incident %s it', async (type) => {
    expect(listSteps(await plan([toChange(type, build('Widget', 'a'))], [live]))).toEqual([
      expect.stringMatching(/waits for the finalizer example\.com\/hold\. If the responsible controller/),
    ]);
  });

  it('does not ask to wait if the revert would not restore it afterwards', async () => {
    const change = toEdit(build('Widget', 'a', {}, { size: 1 }), build('Widget', 'a'));
    expect(listSteps(await plan([change], [live]))).toEqual(['none a: It was deleted after the mistake.']);
  });
});
