# For stores on S3, Azure and SFTP: opens their ports and mounts their credentials in the services that connect to stores.
#
# Create the Secret etcd-kloset-remote-stores (docs/reference/kustomize.md). Its keys become files in /etc/etcd-kloset/stores.
# List ../store-keeper, ../drill-worker and ../follower before this component.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - network-policies.yaml
patches:
  - target: { kind: Deployment, name: api|snapshot-worker|storage-writer|store-keeper|drill-worker|follower }
    patch: |
      - op: add
        path: /spec/template/spec/volumes/-
        value:
          name: remote-stores
          secret: { secretName: etcd-kloset-remote-stores, defaultMode: 0440, optional: true }
      - op: add
        path: /spec/template/spec/containers/0/volumeMounts/-
        value: { name: remote-stores, mountPath: /etc/etcd-kloset/stores, readOnly: true }
