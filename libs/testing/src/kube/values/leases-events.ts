import { type KubeObject } from '../kube-object.ts';
import { objectMeta, encodeTime } from '../metadata.ts';
import { type Message, varintField, encodeStorageEnvelope, textField } from '../protobuf.ts';
import { createRandom } from '../random.ts';
import { uid } from './common.ts';

/** coordination.k8s.io/v1 Lease of a node's kubelet or of an elected leader: only times change. */
export function leaseValue(lease: KubeObject): Buffer {
  const ofNode = lease.kind === 'nodeLease';
  const manager = ofNode ? 'kubelet' : lease.name;
  const holder = ofNode ? lease.name : `control-plane-1_${uid(lease.seed ^ 1)}`;
  const meta = objectMeta({
    name: lease.name,
    namespace: lease.namespace,
    uid: uid(lease.seed),
    created: lease.created,
    owner: ofNode
      ? { apiVersion: 'v1', kind: 'Node', name: lease.name, uid: uid(lease.seed ^ 2) }
      : undefined,
    managed: [
      {
        manager,
        apiVersion: 'coordination.k8s.io/v1',
        time: lease.changedAt,
        fields:
          '{"f:spec":{"f:acquireTime":{},"f:holderIdentity":{},"f:leaseDurationSeconds":{},"f:renewTime":{}}}',
      },
    ],
  });
  const spec = [
    textField(1, holder) + varintField(2, ofNode ? 40 : 15),
    textField(3, microTime(lease.created, 0)),
    textField(4, microTime(lease.changedAt, createRandom(lease.seed ^ lease.changes).between(0, 999_999))),
    varintField(5, 1),
  ].join('');
  return encodeStorageEnvelope('coordination.k8s.io/v1', 'Lease', textField(1, meta) + textField(2, spec));
}

/** core/v1 Event, about one of the application's pods. */
export function eventValue(event: KubeObject, nodeName: string): Buffer {
  const { app } = event;
  const choose = createRandom(event.seed);
  const [type, reason, component, message] = choose.pick(EVENT_TEMPLATES);
  const about = `${app.name}-${choose.suffix(9)}-${choose.suffix(5)}`;
  const source = component === 'kubelet' ? nodeName : '';
  const words = message
    .replace('POD', `${app.namespace}/${about}`)
    .replace('NODE', nodeName)
    .replace('IMAGE', `registry.example.net/${app.namespace}/${app.name}:v2.${app.seed % 30}.${app.revision}`)
    .replace('IP', `10.244.${choose.between(0, 255)}.${choose.between(2, 254)}`)
    .replace('MS', String(choose.between(100, 9000)));
  const meta = objectMeta({
    name: event.name,
    namespace: event.namespace,
    uid: uid(event.seed),
    created: event.created,
    managed: [{ manager: component, apiVersion: 'v1', time: event.created, fields: EVENT_FIELDS }],
  });
  const involved: Message = [
    textField(1, 'Pod') +
      textField(2, app.namespace) +
      textField(3, about) +
      textField(4, uid(event.seed ^ 3)),
    textField(5, 'v1') + textField(6, String(choose.between(1_000_000, 9_999_999))),
    textField(7, component === 'kubelet' ? `spec.containers{${app.name}}` : ''),
  ].join('');
  const body = [
    textField(1, meta) + textField(2, involved) + textField(3, reason) + textField(4, words),
    textField(5, textField(1, component) + textField(2, source)),
    textField(6, encodeTime(event.created)) +
      textField(7, encodeTime(event.created)) +
      varintField(8, choose.between(1, 9)),
    textField(9, type) + textField(14, component) + textField(15, source),
  ].join('');
  return encodeStorageEnvelope('v1', 'Event', body);
}

function microTime(seconds: number, micros: number): Message {
  return varintField(1, seconds) + varintField(2, micros * 1000);
}

const EVENT_FIELDS =
  '{"f:count":{},"f:firstTimestamp":{},"f:involvedObject":{"f:apiVersion":{},"f:fieldPath":{},"f:kind":{},' +
  '"f:name":{},"f:namespace":{},"f:resourceVersion":{},"f:uid":{}},' +
  '"f:lastTimestamp":{},"f:message":{},"f:reason":{},' +
  '"f:reportingComponent":{},"f:reportingInstance":{},"f:source":{"f:component":{},"f:host":{}},"f:type":{}}';

/** Type, reason, component and message. */
const EVENT_TEMPLATES: readonly (readonly [string, string, string, string])[] = [
  ['Normal', 'Scheduled', 'default-scheduler', 'Successfully assigned POD to NODE'],
  ['Normal', 'Pulling', 'kubelet', 'Pulling image "IMAGE"'],
  ['Normal', 'Pulled', 'kubelet', 'Successfully pulled image "IMAGE" in MSms (MSms including waiting)'],
  ['Normal', 'Created', 'kubelet', 'Created container'],
  ['Normal', 'Started', 'kubelet', 'Started container'],
  ['Normal', 'Killing', 'kubelet', 'Stopping container'],
  ['Normal', 'SuccessfulCreate', 'replicaset-controller', 'Created pod: POD'],
  ['Normal', 'SuccessfulDelete', 'replicaset-controller', 'Deleted pod: POD'],
  [
    'Warning',
    'Unhealthy',
    'kubelet',
    'Readiness probe failed: Get "http://IP:8080/readyz": context deadline exceeded',
  ],
  ['Warning', 'Unhealthy', 'kubelet', 'Liveness probe failed: HTTP probe failed with statuscode: 503'],
  ['Warning', 'BackOff', 'kubelet', 'Back-off restarting failed container in pod POD'],
  ['Warning', 'FailedMount', 'kubelet', 'MountVolume.SetUp failed for volume "tls" : secret "tls" not found'],
  [
    'Warning',
    'FailedScheduling',
    'default-scheduler',
    '0/80 nodes are available: 12 Insufficient cpu, 68 node(s) did not match Pod affinity/selector.',
  ],
];
