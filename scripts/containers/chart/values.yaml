# The number of voters. Change it with helm, which removes members first; never with kubectl scale.
replicas: 3
# How many replicas found the cluster. It cannot be changed, and replicas cannot be lower.
founders: 3

image:
  # Where you pushed the image.
  repository: quoin
  # Default: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# A Secret with tls.crt and tls.key (an ECDSA P-256 CA) and root-password. Default: one is generated
# at installation, and kept by upgrades, rollbacks and uninstallation.
existingSecret: ""

# Kubernetes does not allow changes to data and backups after installation.
data:
  size: 8Gi
  # Default: the cluster's default class.
  storageClass: ""
backups:
  enabled: true
  size: 16Gi
  storageClass: ""

# A backup directory or snapshot file in the first pod, such as /var/backups/quoin. It is used only
# when the data volumes of all founders are empty.
restore: ""

# More keys for node.yaml, such as {backup: {keep: 14}}. Names in http.names are added to those of
# the Service, and to the node certificates.
config:
  history:
    keep: 24h, 1000000

service:
  type: ClusterIP
  annotations: {}
clusterDomain: cluster.local

# All data is held in memory; a node rejects writes at 75% of the limit, which Kubernetes also takes as
# the request. There is no CPU limit, because throttling delays heartbeats and causes elections.
resources:
  requests:
    cpu: 250m
  limits:
    memory: 1Gi

# "required" never puts two replicas on one machine; "preferred" also runs on a single machine.
antiAffinity: preferred
nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}
podLabels: {}
# With RollingUpdate, an upgrade replaces the pods one at a time, and is refused if that would lose the
# quorum. With OnDelete, a pod keeps its image and settings until you delete it.
updateStrategy: RollingUpdate
# Runs `kvctl cluster upgrade` after an upgrade, which then cannot be rolled back.
raiseLevel: false
# Set the IDs to null where the platform assigns them, as OpenShift does.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault

# For your own certificates, a backup command, or a snapshot to restore.
extraVolumes: []
extraVolumeMounts: []
