import { type ControllerConfig } from '@etcd-kloset/platform';
import { type RestoreApi } from '../api/kloset-api.ts';
import { type KubeRequests } from '../kube/kube-client.ts';

/** What planning and executing a restore need. */
export interface RestoreEnvironment {
  readonly config: ControllerConfig;
  readonly api: RestoreApi;
  readonly kube: KubeRequests;
  /** The name of the management cluster in `controller.clusters`. */
  readonly management: string | undefined;
}
