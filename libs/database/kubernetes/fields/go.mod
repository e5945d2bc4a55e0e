// Reads the sources of Kubernetes' types; needs nothing but Go itself.
module etcd-kloset.example/libs/database/kubernetes/fields

go 1.27.0
