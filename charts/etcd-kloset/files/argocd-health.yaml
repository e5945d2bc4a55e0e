# Health checks that make Argo CD wait for a BackupRun, a BackupTarget or a RestoreRun, and fail when one fails. Add them with:
#
#   kubectl --namespace argocd patch configmap argocd-cm --patch-file argocd-health.yaml
data:
  resource.customizations.health.etcd-kloset.io_BackupRun: &health |
    local status = obj.status or {}
    if status.observedGeneration ~= obj.metadata.generation then
      return { status = "Progressing", message = "Waiting for the etcd-kloset controller" }
    end
    local health = { status = "Healthy", message = status.snapshot or "" }
    for _, condition in ipairs(status.conditions or {}) do
      if condition.status == "True" then
        if condition.type == "Stalled" then
          return { status = "Degraded", message = condition.message }
        elseif condition.type == "Reconciling" then
          health = { status = "Progressing", message = condition.message }
        end
      end
    end
    return health
  resource.customizations.health.etcd-kloset.io_BackupTarget: *health
  resource.customizations.health.etcd-kloset.io_RestoreRun: *health
