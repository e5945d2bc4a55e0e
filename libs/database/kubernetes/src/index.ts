/**
 * Turns the keys and values that Kubernetes stores in etcd into objects, object names and manifests that can
 * be applied. Nothing here accesses files or the network.
 */

export {
  decodeObject,
  decodeObjectMetadata,
  type KubernetesObject,
  readObjectType,
} from './decode/decode-object.ts';
export { findEncryptionConfigs, parseEncryptionKeys } from './encrypted/encryption-config.ts';
export { createSecretReadCheck, type SecretReadProblem } from './encrypted/secret-read-check.ts';
export { createDecryptor, type ValueDecryptor } from './encrypted/value-decryptor.ts';
export {
  getAtPath,
  getStringAtPath,
  isObject,
  type Json,
  type JsonObject,
  parseJson,
  toJson,
} from './json.ts';
export { KubernetesError } from './kubernetes-error.ts';
export { rankForApply } from './objects/apply-order.ts';
export { findExternalStateAdvice } from './objects/external-state-warnings.ts';
export {
  findRecreatingComponent,
  findRecreatorByMetadata,
} from './objects/automatically-recreated-objects.ts';
export {
  buildFieldManagerPatch,
  extractReleaseVolumeCommand,
  TERMINATING_REMARK,
  formatKindAndGroup,
  LAST_APPLIED,
  listUnknownFieldsMissingFrom,
  type Recreatable,
  toManifest,
  type ManifestOptions,
} from './objects/manifest.ts';
export { hasLabels } from './objects/has-labels.ts';
export { createSecretHider, hideSecrets, type SecretHider } from './objects/hide-secrets.ts';
export { typeHasSecretFields, maskSecrets } from './objects/mask-secrets.ts';
export { buildNodeCommands } from './objects/node-label-and-taint-commands.ts';
export { isNoisyResource, withoutManagedFields, withoutNoise } from './objects/noisy-fields.ts';
export { type KnownTypes } from './objects/served-version.ts';
export { listEtcdKeysForKubectlName } from './keys/resolve-object-name.ts';
export { type ObjectKey, parseObjectKey } from './keys/parse-object-key.ts';
export {
  isBuiltInKind,
  listBuiltInResources,
  parseResourceFromCrd,
  type Resource,
} from './keys/resources.ts';
export type {
  EtcdAccess,
  FillVolumeTask,
  ReplacePrefixTask,
  RestoreTask,
  TicketSource,
  VerifyClusterTask,
} from './restore-task.ts';
export { toYaml } from './to-yaml.ts';
