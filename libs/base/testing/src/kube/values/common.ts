import { type App } from '../kube-object.ts';
import { type Message, textField } from '../protobuf.ts';
import { createRandom } from '../random.ts';
import { REGISTRY } from '../vocabulary.ts';

export function appLabels(app: App): Record<string, string> {
  return {
    'app.kubernetes.io/instance': app.name,
    'app.kubernetes.io/managed-by': 'Helm',
    'app.kubernetes.io/name': app.name,
    'app.kubernetes.io/part-of': app.namespace,
    'helm.sh/chart': `${app.name}-${chartVersion(app)}`,
  };
}

export function chartVersion(app: App): string {
  return `1.${app.seed % 20}.${app.seed % 7}`;
}

export function formatImageReference(app: App, deploymentRevision: number): string {
  return `${REGISTRY}/${app.namespace}/${app.name}:v2.${app.seed % 30}.${deploymentRevision}`;
}

export function imageDigest(app: App, deploymentRevision: number): string {
  return `sha256:${createRandom(app.seed ^ (deploymentRevision * 7919)).hex(64)}`;
}

/** The hash that a deployment gives to the replica set and pods of one revision. */
export function generatePodTemplateHash(app: App, deploymentRevision: number): string {
  const random = createRandom(app.seed ^ (deploymentRevision * 104_729));
  return random.hex(1) + random.suffix(8);
}

export function uidFromSeed(seed: number): string {
  return createRandom(seed ^ 0x5eed).uuid();
}

/** resource.Quantity as protobuf. */
export function encodeQuantityMap(field: number, values: Readonly<Record<string, string>>): Message {
  return Object.entries(values)
    .map(([name, value]) => textField(field, textField(1, name) + textField(2, textField(1, value))))
    .join('');
}
