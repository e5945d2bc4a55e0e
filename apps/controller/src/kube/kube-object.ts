/** The fields of a Kubernetes object that the controller reads. */
export interface KubeObject {
  readonly apiVersion?: string;
  readonly kind?: string;
  readonly metadata: {
    readonly name: string;
    readonly namespace?: string;
    readonly uid?: string;
    readonly generation?: number;
    readonly resourceVersion?: string;
    readonly creationTimestamp?: string;
    readonly deletionTimestamp?: string;
    readonly labels?: Readonly<Record<string, string>>;
    readonly annotations?: Readonly<Record<string, string>>;
    readonly finalizers?: readonly string[];
    readonly ownerReferences?: readonly {
      readonly uid: string;
      readonly kind: string;
      readonly apiVersion?: string;
      readonly name?: string;
      readonly controller?: boolean;
    }[];
  };
}

/** A Kubernetes Secret. The values in `data` are Base64-encoded. */
export interface SecretObject extends KubeObject {
  readonly data?: Readonly<Record<string, string>>;
}

export interface KubeList<Item> {
  readonly metadata: { readonly resourceVersion?: string; readonly continue?: string };
  readonly items: readonly Item[];
}
