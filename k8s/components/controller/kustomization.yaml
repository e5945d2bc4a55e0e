# Adds the controller for BackupTarget and BackupRun resources: see docs/services/controller.md.
#
# Create the Secret etcd-kloset-controller-key with an API key as api-key. To set the controller's rules, replace the
# ConfigMap etcd-kloset-controller-config.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - controller.yaml
images:
  - { name: etcd-kloset/controller, newTag: 0.7.0 }
