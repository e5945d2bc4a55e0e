import { createCipheriv, createHash } from 'node:crypto';
import { type KubeObject } from './kube-object.ts';
import {
  customResourceDefinitionValue,
  customResourceValue,
  endpointSliceValue,
  nodeValue,
  roleBindingValue,
  serviceAccountValue,
  serviceValue,
} from './values/cluster.ts';
import { configMapValue, secretValue } from './values/config.ts';
import { eventValue, leaseValue } from './values/leases-events.ts';
import { podValue } from './values/pod.ts';
import { deploymentValue, jobValue, replicaSetValue } from './values/workloads.ts';

/** Renders the etcd value for the current state of an object. */
export function renderObjectValue(object: KubeObject, nodeCount: number): Buffer {
  const nodeName = `node-${1 + (object.seed % nodeCount)}`;
  switch (object.kind) {
    case 'pod':
      return podValue(object, nodeName);
    case 'node':
      return nodeValue(object);
    case 'nodeLease':
    case 'leaderLease':
      return leaseValue(object);
    case 'secret':
      return secretValue(object);
    case 'configMap':
      return configMapValue(object);
    case 'event':
      return eventValue(object, nodeName);
    case 'deployment':
      return deploymentValue(object);
    case 'replicaSet':
      return replicaSetValue(object);
    case 'service':
      return serviceValue(object);
    case 'endpointSlice':
      return endpointSliceValue(object);
    case 'serviceAccount':
      return serviceAccountValue(object);
    case 'roleBinding':
      return roleBindingValue(object);
    case 'job':
      return jobValue(object);
    case 'customResourceDefinition':
      return customResourceDefinitionValue(object);
    case 'customResource':
      return customResourceValue(object);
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
