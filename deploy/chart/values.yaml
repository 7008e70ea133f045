# docs/kubernetes.md explains how to use these values.

# The largest odd number of pods up to five vote. The others are spares.
replicas: 3

# The names of all objects begin with NAME, which cannot change after the installation. By default, it is
# RELEASE-quorate, or only RELEASE if that contains "quorate". The first value replaces this word, the second all of NAME.
# If NAME lacks the word, the label app.kubernetes.io/name is NAME-quorate.
nameOverride: ""
fullnameOverride: ""
# Of all objects and pods.
commonLabels: {}
commonAnnotations: {}

image:
  # An image of deploy/Dockerfile.
  repository: quorate
  # Default: the version of the chart.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of Secrets.
  pullSecrets: []

tls:
  # Without TLS, every pod that reaches the members has all rights.
  enabled: true
  # Your own Secret with the entry cluster.pem. Default: the chart creates NAME-key once.
  keySecret: ""
  # Each user gets the Secret NAME-user-USER, unless it exists.
  users: [app]
  # Creates the Secret NAME-login for clients that log in with a password, and for HTTP proxies.
  login: false
  # More names at which clients call the members, such as that of a load balancer.
  hosts: []
  clusterDomain: cluster.local

# For a cluster that has authentication, but no TLS. The chart only logs in: it adds no user, and turns nothing on.
auth:
  # An existing Secret with the password of root.
  rootPasswordSecret: ""
  # Its entry. Default: password.
  rootPasswordKey: ""

# Of the Service for clients.
service:
  # ClusterIP, NodePort or LoadBalancer. Default: ClusterIP.
  type: ""
  annotations: {}

init:
  # false: the chart bootstraps a cluster only in place of the one in `replaces`.
  enabled: true
  # The ID of a lost cluster, in quotes. Only then does the chart bootstrap another one.
  replaces: ""
  # The backup from which a new cluster continues: s3://bucket/prefix, or a folder or snapshot below /backup.
  from: ""
  # More flags of `quorate init`, such as --to-revision=1234 or --history=2.
  extraArgs: []

backup:
  # Runs the backup agent for s3://bucket/prefix, or for a folder below /backup.
  target: ""
  # A Secret whose entries become variables, such as AWS_ACCESS_KEY_ID, and files in /etc/backup.
  # init.from uses it too.
  secret: ""
  # An existing PersistentVolumeClaim, which appears at /backup. init.from uses it too.
  claim: ""
  # For a role of AWS in place of keys.
  serviceAccount:
    # Runs the agent with a service account of its own, which has the name of its Deployment.
    create: false
    # Such as eks.amazonaws.com/role-arn. With init.from, the service account of that job gets them too.
    annotations: {}
  # More flags of `quoratectl backup run`.
  extraArgs: []

# Kubernetes allows no change of these in an existing StatefulSet.
storage:
  size: 8Gi
  className: ""

# How long the members keep old revisions. "0" keeps all.
autoCompactionRetention: 24h
# More flags of `quorate start`, such as --quota-backend-bytes=4000000000.
extraArgs: []

# Of a member. The request for CPU is its share of a busy node, so raise it to 1 there. A CPU limit would delay heartbeats.
resources:
  requests: { cpu: 250m, memory: 1Gi }
  limits: { memory: 1Gi }
# Of the jobs and the backup agent.
toolResources:
  requests: { cpu: 50m, memory: 256Mi }
  limits: { memory: 1Gi }

# The pause between two members in a rolling upgrade, from Kubernetes 1.34 on.
minReadySeconds: 10
# The code from a refused upgrade. It allows this one upgrade, although its restarts may take the quorum.
forceRestart: ""
# What the scheduler does if it cannot spread the members evenly: DoNotSchedule or ScheduleAnyway.
# With nodes: DoNotSchedule, each member needs a worker node, because a tainted control plane counts as an empty node.
spread:
  nodes: DoNotSchedule
  zones: ScheduleAnyway
# Of the members.
podLabels: {}
podAnnotations: {}
affinity: {}
# As env, volumes and volumeMounts in a pod. $(NAME) in a variable stays text.
extraEnvVars: []
extraVolumes: []
extraVolumeMounts: []

# Of all pods.
nodeSelector: {}
tolerations: []
priorityClassName: ""
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }

# Opens the peer port only to the pods of this release.
networkPolicy: true

# These need the Prometheus Operator.
monitoring:
  serviceMonitor: false
  # The text of a file with rules: --set-file monitoring.alerts=deploy/alerts.yaml
  alerts: ""
  # The labels by which your Prometheus selects both.
  labels: {}
