/* The rules of a namespace that apply only to new objects. An object that is older than such a rule may violate it. */
import { getAtPath, type JsonObject } from '@etcd-kloset/kubernetes';
import { getFields, getList, getMetadata, isKind, withFields } from './object-fields.ts';

export interface AdmissionRule {
  /** Whether a message of the API server shows that this rule has rejected an object. */
  hasRejected(message: string, rule: JsonObject): boolean;
  isSuspended(rule: JsonObject): boolean;
  suspend(rule: JsonObject): JsonObject;
  /** Returns the suspended rule with the limits of its old version. */
  reinstate(rule: JsonObject, before: JsonObject): JsonObject;
}

const ENFORCE = 'pod-security.kubernetes.io/enforce';

function withLevel(namespace: JsonObject, level: string): JsonObject {
  const labels = { ...getFields(namespace, 'metadata', 'labels'), [ENFORCE]: level };
  return withFields(namespace, 'metadata', { labels });
}

const POD_SECURITY: AdmissionRule = {
  hasRejected: (message) => message.includes('violates PodSecurity'),
  isSuspended: (rule) => getMetadata(rule, 'labels', ENFORCE) === 'privileged',
  suspend: (rule) => withLevel(rule, 'privileged'),
  reinstate: (rule, before) => withLevel(rule, getMetadata(before, 'labels', ENFORCE)),
};

const QUOTA: AdmissionRule = {
  hasRejected: (message, rule) =>
    /(?:exceeded|failed) quota: ([^,:]+)/.exec(message)?.[1] === getMetadata(rule, 'name'),
  isSuspended: (rule) => Object.keys(getFields(rule, 'spec', 'hard')).length === 0,
  suspend: (rule) => withFields(rule, 'spec', { hard: {} }),
  reinstate: (rule, before) => withFields(rule, 'spec', { hard: getAtPath(before, 'spec', 'hard')! }),
};

const LIMIT_RANGE: AdmissionRule = {
  // A default limit makes a pod invalid if it is lower than the pod's request.
  hasRejected: (message) => /(usage|ratio) per \w+ is|must be less than or equal to \S+ limit/.test(message),
  isSuspended: (rule) => getList(rule, 'spec', 'limits').length === 0,
  suspend: (rule) => withFields(rule, 'spec', { limits: [] }),
  reinstate: (rule, before) => withFields(rule, 'spec', { limits: getList(before, 'spec', 'limits') }),
};

/** @returns undefined if the object restricts nothing */
export function findAdmissionRule(object: JsonObject | undefined): AdmissionRule | undefined {
  const hasLevel = isKind(object, 'Namespace') && getMetadata(object, 'labels', ENFORCE) !== '';
  const rule = hasLevel
    ? POD_SECURITY
    : isKind(object, 'ResourceQuota')
      ? QUOTA
      : isKind(object, 'LimitRange')
        ? LIMIT_RANGE
        : undefined;
  return rule?.isSuspended(object!) === false ? rule : undefined;
}
