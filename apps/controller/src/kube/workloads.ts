/* The fields of Kubernetes' workload and storage objects that a restore reads, and their API paths. */
import { type KubeObject } from './kube-object.ts';

type Labels = Readonly<Record<string, string>>;

export interface Requirement {
  readonly key: string;
  readonly operator: 'In' | 'NotIn' | 'Exists' | 'DoesNotExist' | 'Gt' | 'Lt';
  readonly values?: readonly string[];
}

export interface LabelSelector {
  readonly matchLabels?: Labels;
  readonly matchExpressions?: readonly Requirement[];
}

export interface NodeSelectorTerm {
  readonly matchExpressions?: readonly Requirement[];
  readonly matchFields?: readonly Requirement[];
}

interface NodeSelector {
  readonly nodeSelectorTerms: readonly NodeSelectorTerm[];
}

export interface Toleration {
  readonly key?: string;
  readonly operator?: string;
  readonly value?: string;
  readonly effect?: string;
}

interface TopologyRule {
  readonly topologyKey: string;
  readonly labelSelector?: LabelSelector;
}

export interface Probe {
  readonly httpGet?: { readonly path?: string };
  readonly tcpSocket?: object;
}

export interface Container {
  readonly name: string;
  readonly command?: readonly string[];
  readonly args?: readonly string[];
  readonly env?: readonly {
    readonly name: string;
    readonly value?: string;
    readonly valueFrom?: { readonly fieldRef?: { readonly fieldPath: string } };
  }[];
  readonly volumeMounts?: readonly {
    readonly name: string;
    readonly mountPath: string;
    readonly subPath?: string;
    readonly subPathExpr?: string;
  }[];
  readonly securityContext?: SecurityContext;
  readonly readinessProbe?: Probe;
  readonly startupProbe?: Probe;
  readonly lifecycle?: {
    readonly preStop?: { readonly exec?: { readonly command?: readonly string[] }; readonly sleep?: object };
  };
}

export interface SecurityContext {
  readonly runAsUser?: number;
  readonly runAsGroup?: number;
  readonly runAsNonRoot?: boolean;
  readonly fsGroup?: number;
  readonly supplementalGroups?: readonly number[];
  readonly seLinuxOptions?: object;
}

export interface PodSpec {
  readonly containers: readonly Container[];
  readonly volumes?: readonly {
    readonly name?: string;
    readonly persistentVolumeClaim?: { readonly claimName: string };
    readonly secret?: {
      readonly secretName?: string;
      readonly items?: readonly { readonly key: string; readonly path: string }[];
    };
  }[];
  readonly securityContext?: SecurityContext;
  readonly nodeSelector?: Labels;
  readonly nodeName?: string;
  readonly tolerations?: readonly Toleration[];
  readonly topologySpreadConstraints?: readonly (TopologyRule & {
    readonly maxSkew: number;
    readonly whenUnsatisfiable: string;
    readonly minDomains?: number;
    readonly nodeTaintsPolicy?: string;
  })[];
  readonly imagePullSecrets?: readonly { readonly name: string }[];
  readonly affinity?: {
    readonly nodeAffinity?: { readonly requiredDuringSchedulingIgnoredDuringExecution?: NodeSelector };
    readonly podAntiAffinity?: {
      readonly requiredDuringSchedulingIgnoredDuringExecution?: readonly TopologyRule[];
    };
  };
}

interface StatusCondition {
  readonly type: string;
  readonly status: string;
  readonly message?: string;
}

export interface Pod extends KubeObject {
  readonly spec: PodSpec;
  readonly status?: {
    readonly phase?: string;
    readonly message?: string;
    readonly conditions?: readonly StatusCondition[];
    readonly containerStatuses?: readonly {
      readonly name?: string;
      /** The user that the container runs as. Only some container runtimes report it. */
      readonly user?: { readonly linux?: { readonly uid: number; readonly gid: number } };
      readonly state?: {
        readonly waiting?: { readonly reason?: string; readonly message?: string };
        readonly terminated?: {
          readonly reason?: string;
          readonly message?: string;
          readonly exitCode: number;
        };
      };
    }[];
  };
}

export interface Job extends KubeObject {
  readonly status?: { readonly conditions?: readonly StatusCondition[] };
}

export interface Service extends KubeObject {
  readonly spec: { readonly selector?: Labels; readonly publishNotReadyAddresses?: boolean };
}

/** A Deployment or a StatefulSet. */
export interface Workload extends KubeObject {
  readonly spec: {
    readonly replicas: number;
    readonly selector: LabelSelector;
    readonly template: {
      readonly metadata?: { readonly labels?: Labels; readonly annotations?: Labels };
      readonly spec: PodSpec;
    };
  };
  readonly status?: {
    readonly observedGeneration?: number;
    readonly readyReplicas?: number;
    readonly updateRevision?: string;
  };
}

export interface StatefulSet extends Workload {
  readonly spec: Workload['spec'] & {
    readonly serviceName?: string;
    readonly ordinals?: { readonly start?: number };
    readonly podManagementPolicy?: string;
    readonly persistentVolumeClaimRetentionPolicy?: { readonly whenScaled?: string };
    readonly volumeClaimTemplates?: readonly Claim[];
  };
}

export interface ClaimSpec {
  readonly accessModes?: readonly string[] | undefined;
  readonly resources?: object | undefined;
  readonly storageClassName?: string | undefined;
  readonly volumeAttributesClassName?: string | undefined;
  readonly selector?: LabelSelector | undefined;
}

/** A PersistentVolumeClaim. */
export interface Claim extends KubeObject {
  readonly spec: ClaimSpec & { readonly volumeName?: string };
  readonly status?: { readonly phase?: string };
}

/** A PersistentVolume. */
export interface Volume extends KubeObject {
  readonly spec: {
    readonly persistentVolumeReclaimPolicy: string;
    readonly storageClassName?: string;
    readonly claimRef?: { readonly namespace: string; readonly name: string; readonly uid?: string };
    readonly nodeAffinity?: { readonly required?: NodeSelector };
  };
  readonly status?: { readonly phase?: string };
}

const COLLECTIONS = {
  Deployment: ['/apis/apps/v1', 'deployments'],
  StatefulSet: ['/apis/apps/v1', 'statefulsets'],
  Job: ['/apis/batch/v1', 'jobs'],
  Lease: ['/apis/coordination.k8s.io/v1', 'leases'],
  Event: ['/api/v1', 'events'],
  PersistentVolumeClaim: ['/api/v1', 'persistentvolumeclaims'],
  Pod: ['/api/v1', 'pods'],
  Secret: ['/api/v1', 'secrets'],
  Service: ['/api/v1', 'services'],
} as const;

/** Returns the API path of a collection, or of one object if `name` is given. */
export function buildObjectPath(kind: keyof typeof COLLECTIONS, namespace: string, name?: string): string {
  const [apiBasePath, plural] = COLLECTIONS[kind];
  return buildNamespacedPath(apiBasePath, plural, namespace, name);
}

export function buildNamespacedPath(
  apiBasePath: string,
  plural: string,
  namespace: string,
  name?: string,
): string {
  const collectionPath = `${apiBasePath}/namespaces/${encodeURIComponent(namespace)}/${plural}`;
  return name === undefined ? collectionPath : `${collectionPath}/${encodeURIComponent(name)}`;
}

export function buildNamespacePath(name: string): string {
  return `/api/v1/namespaces/${encodeURIComponent(name)}`;
}

export function buildPersistentVolumePath(name: string): string {
  return `/api/v1/persistentvolumes/${encodeURIComponent(name)}`;
}

export function listPodNames({ metadata, spec: { replicas, ordinals } }: StatefulSet): string[] {
  return Array.from({ length: replicas }, (_, index) => `${metadata.name}-${(ordinals?.start ?? 0) + index}`);
}

/** Formats a selector as for `kubectl get --selector`. */
export function formatSelector({ matchLabels = {}, matchExpressions = [] }: LabelSelector): string {
  return [
    ...Object.entries(matchLabels).map(([key, value]) => `${key}=${value}`),
    ...matchExpressions.map(({ key, operator, values = [] }) => {
      if (operator === 'Exists') return key;
      return operator === 'DoesNotExist'
        ? `!${key}`
        : `${key} ${operator.toLowerCase()} (${values.join(',')})`;
    }),
  ].join(',');
}
