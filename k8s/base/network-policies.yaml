# Generated from charts/etcd-kloset by tools/render-manifests.ts. Edit the chart instead.
# All traffic is denied unless a policy below allows it. Add `to` to the egress rules where you know the addresses.
#
# A store on a volume needs no policy, because the node mounts it.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: default-deny
  labels:
    app.kubernetes.io/name: etcd-kloset
spec:
  podSelector: {}
  policyTypes: [Ingress, Egress]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: names
  labels:
    app.kubernetes.io/name: etcd-kloset
spec:
  podSelector: {}
  policyTypes: [Egress]
  egress:
    - ports:
        - { protocol: UDP, port: 53 }
        - { protocol: TCP, port: 53 }
        # OpenShift's DNS pods listen on port 5353.
        - { protocol: UDP, port: 5353 }
        - { protocol: TCP, port: 5353 }
---
# Every service connects to Redis.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: to-redis
  labels:
    app.kubernetes.io/name: etcd-kloset
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: etcd-kloset
  policyTypes: [Egress]
  egress:
    - ports:
        - { protocol: TCP, port: 6379 }
        # The usual port of Redis Sentinel.
        - { protocol: TCP, port: 26379 }
---
# The snapshot worker and the follower read etcd; the API probes its members (POST /v1/clusters/{cluster}/probe).
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: to-etcd
  labels:
    app.kubernetes.io/name: etcd-kloset
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: etcd-kloset
    matchExpressions:
      - { key: app.kubernetes.io/component, operator: In, values: [snapshot-worker, follower, api] }
  policyTypes: [Egress]
  egress:
    - ports:
        - { protocol: TCP, port: 2379 }
---
# They reach a joined cluster through the replica of the API that holds the connection of its join job.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: to-relay
  labels:
    app.kubernetes.io/name: etcd-kloset
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: etcd-kloset
    matchExpressions:
      - { key: app.kubernetes.io/component, operator: In, values: [snapshot-worker, follower, api] }
  policyTypes: [Egress]
  egress:
    - to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: etcd-kloset
              app.kubernetes.io/component: api
      ports: [{ protocol: TCP, port: 8080 }]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: relay
  labels:
    app.kubernetes.io/name: etcd-kloset
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: etcd-kloset
      app.kubernetes.io/component: api
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: etcd-kloset
            matchExpressions:
              - { key: app.kubernetes.io/component, operator: In, values: [snapshot-worker, follower, api] }
      ports: [{ protocol: TCP, port: 8080 }]
---
# The API may reach webhooks and OpenID Connect on the public internet. A private receiver needs its own rule and allowPrivate.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: to-webhooks
  labels:
    app.kubernetes.io/name: etcd-kloset
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: etcd-kloset
      app.kubernetes.io/component: api
  policyTypes: [Egress]
  egress:
    - to:
        - ipBlock:
            cidr: 0.0.0.0/0
            except: [10.0.0.0/8, 100.64.0.0/10, 127.0.0.0/8, 169.254.0.0/16, 172.16.0.0/12, 192.168.0.0/16]
        - ipBlock: { cidr: '2000::/3' }
      ports:
        - { protocol: TCP, port: 443 }
---
# Services may send traces and metrics to an OTLP collector.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: to-collector
  labels:
    app.kubernetes.io/name: etcd-kloset
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: etcd-kloset
  policyTypes: [Egress]
  egress:
    - to:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: monitoring
      ports: [{ protocol: TCP, port: 4318 }]
---
# Monitoring may read the health and metrics endpoints, which need no API key. Policies do not affect the kubelet's probes.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: from-monitoring
  labels:
    app.kubernetes.io/name: etcd-kloset
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: etcd-kloset
  policyTypes: [Ingress]
  ingress:
    - from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: monitoring
      ports: [{ protocol: TCP, port: 9464 }]
---
# These peers may call the API. A gateway or an ingress controller must be one of them.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: to-api
  labels:
    app.kubernetes.io/name: etcd-kloset
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: etcd-kloset
      app.kubernetes.io/component: api
  policyTypes: [Ingress]
  ingress:
    - ports: [{ protocol: TCP, port: 8080 }]
      from:
        - namespaceSelector:
            matchLabels:
              etcd-kloset/uses-api: 'true'
