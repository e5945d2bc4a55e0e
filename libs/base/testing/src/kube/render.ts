import { createCipheriv, createHash } from 'node:crypto';
import { type KubeObject } from './kube-object.ts';
import {
  encodeCrdValue,
  encodeCustomResourceValue,
  encodeEndpointSliceValue,
  encodeNodeValue,
  encodeRoleBindingValue,
  encodeServiceAccountValue,
  encodeServiceValue,
} from './values/cluster.ts';
import { encodeConfigMapValue, encodeSecretValue } from './values/config.ts';
import { encodeEventValue, encodeLeaseValue } from './values/leases-events.ts';
import { encodePodValue } from './values/pod.ts';
import { encodeDeploymentValue, encodeJobValue, encodeReplicaSetValue } from './values/workloads.ts';

/** Renders the etcd value for the current state of an object. */
export function renderObjectValue(object: KubeObject, nodeCount: number): Buffer {
  const nodeName = `node-${1 + (object.seed % nodeCount)}`;
  switch (object.kind) {
    case 'pod':
      return encodePodValue(object, nodeName);
    case 'node':
      return encodeNodeValue(object);
    case 'nodeLease':
    case 'leaderLease':
      return encodeLeaseValue(object);
    case 'secret':
      return encodeSecretValue(object);
    case 'configMap':
      return encodeConfigMapValue(object);
    case 'event':
      return encodeEventValue(object, nodeName);
    case 'deployment':
      return encodeDeploymentValue(object);
    case 'replicaSet':
      return encodeReplicaSetValue(object);
    case 'service':
      return encodeServiceValue(object);
    case 'endpointSlice':
      return encodeEndpointSliceValue(object);
    case 'serviceAccount':
      return encodeServiceAccountValue(object);
    case 'roleBinding':
      return encodeRoleBindingValue(object);
    case 'job':
      return encodeJobValue(object);
    case 'customResourceDefinition':
      return encodeCrdValue(object);
    case 'customResource':
      return encodeCustomResourceValue(object);
  }
}

/**
 * The header of a value that Kubernetes encrypted. It names the provider and the key, and is followed by the
 * AES-CBC ciphertext.
 */
export const ENCRYPTED_PREFIX = 'k8s:enc:aescbc:v1:key1:';

export function encryptAsKubernetes(key: string, value: Buffer): Buffer {
  // Kubernetes uses a random IV. This one is derived from the key and value, so that the data is
  // reproducible.
  const iv = createHash('sha256').update(key).update(value).digest().subarray(0, 16);
  const cipher = createCipheriv('aes-256-cbc', Buffer.alloc(32, 'kubernetes'), iv);
  return Buffer.concat([Buffer.from(ENCRYPTED_PREFIX), iv, cipher.update(value), cipher.final()]);
}
