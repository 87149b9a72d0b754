# See docs/guides/kubernetes.md. Secrets are named here, and must already exist.

image:
  # Required. Build it from config/Containerfile.
  repository: ""
  # Default: the chart's appVersion. Append @sha256:DIGEST to pin it.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of Secrets. Job pools need them in their namespace too.
  pullSecrets: []

# The URL that clients use. Default: https://INGRESS_HOST, or else the Service.
publicUrl: ""

config:
  # HCL: the config file without its server block. It must set `organization`. Changes are reloaded.
  main: ""
  # HCL: further settings of the server block. A change restarts the daemons.
  server: ""
  # Further files next to the config file, by name.
  files: {}
  # Names of Secrets for file("/etc/signalbox-secrets/SECRET/KEY").
  secrets: []
  # A Secret with a complete signalbox.hcl, instead of the generated one.
  existingSecret: ""

# The key from `signalbox encryption key`.
encryption:
  existingSecret: ""
  key: key

# A PostgreSQL URL. Default: SQLite on the daemon's volume.
database:
  existingSecret: ""
  key: url

bucket:
  # Settings of the bucket block, such as url and region. Default: files on the daemon's volume.
  settings: {}
  # A Secret with access_key and secret_key. Default: the pod's IAM role.
  existingSecret: ""

# Several daemons. It needs database and bucket, and cannot be switched on or off after the installation.
cluster:
  enabled: false
  replicas: 2
  # The pool for workspaces that have none.
  agentPool: ""
  disruptionBudget: true

# Defaults for every pod. The daemon and each pool can override them in their own `pod`.
pod:
  labels: {}
  annotations: {}
  env: []
  envFrom: []
  volumes: []
  volumeMounts: []
  resources: {}
  containerSecurityContext:
    allowPrivilegeEscalation: false
    readOnlyRootFilesystem: true
    capabilities: { drop: [ALL] }
  # Further fields of the pod's spec, such as nodeSelector, tolerations, affinity and initContainers.
  spec:
    enableServiceLinks: false
    securityContext:
      runAsNonRoot: true
      runAsUser: 10001
      runAsGroup: 10001
      fsGroup: 10001
      # Otherwise every start makes private files accessible to the group.
      fsGroupChangePolicy: OnRootMismatch
      seccompProfile: { type: RuntimeDefault }

daemon:
  # With false, the release has only agents, which connect to publicUrl.
  enabled: true
  # Starts the pods without the daemon, for commands such as `signalbox storage adopt`.
  maintenance: false
  # Variables of the pod that its own runs receive, such as AWS_*.
  passEnv: []
  # Serves Prometheus metrics on the pod's port 9090.
  metrics: false
  serviceAccount: { create: true, name: "", annotations: {} }
  persistence: { size: 20Gi, storageClass: "" }
  # A PersistentVolumeClaim for a single daemon, instead of a new one.
  existingClaim: ""
  pod:
    resources:
      requests: { cpu: 250m, memory: 1Gi }
    spec:
      # Must cover the longest apply of a workspace without a pool.
      terminationGracePeriodSeconds: 3600

service:
  type: ClusterIP
  annotations: {}

ingress:
  # Setting a host creates the Ingress.
  host: ""
  className: ""
  # A TLS Secret, unless the load balancer has the certificate.
  tlsSecret: ""
  # States and configurations are large, and logs are streams. Other controllers need their own equivalents.
  annotations:
    nginx.ingress.kubernetes.io/proxy-body-size: 4g
    nginx.ingress.kubernetes.io/proxy-request-buffering: "off"
    nginx.ingress.kubernetes.io/proxy-read-timeout: "3600"
    nginx.ingress.kubernetes.io/proxy-send-timeout: "3600"

# Long-running agents, each with a volume and a provider cache.
agents:
  # By name. Each pool can override the defaults.
  pools: {}
  defaults:
    # From `signalbox token new --agent-pool NAME`: a Secret with the key `token`, and the accepted digests.
    existingSecret: ""
    tokenSha256: []
    replicas: 2
    slots: 2
    # A full image reference. Default: the daemon's.
    image: ""
    # Further options of `signalbox agent`.
    args: []
    passEnv: []
    disruptionBudget: true
    serviceAccount: { create: true, name: "", annotations: {} }
    persistence: { size: 30Gi, storageClass: "" }
    pod:
      resources:
        requests: { cpu: "1", memory: 2Gi }
      spec:
        # Must cover the longest apply.
        terminationGracePeriodSeconds: 3600

# One Job for each plan and apply.
jobs:
  # Default: RELEASE-runs. Setting it grants the daemon its role there, even without pools.
  namespace: ""
  createNamespace: true
  # By name. Each pool can override the defaults.
  pools: {}
  defaults:
    maxJobs: 10
    startTimeLimit: 15m
    image: ""
    args: []
    passEnv: []
    # Makes a node drain wait for running stages.
    disruptionBudget: true
    serviceAccount: { create: true, name: "", annotations: {} }
    providerMirror:
      # A directory that `terraform providers mirror` filled: in the image, or the mount point of `volume`.
      path: ""
      # A volume source, such as persistentVolumeClaim. It is mounted read-only.
      volume: {}
      # A network mirror.
      url: ""
      # Whether providers that the mirrors lack come from their registries.
      direct: true
    pod:
      resources:
        # GKE Autopilot uses the storage request as the limit, and allows at most 10Gi.
        requests: { cpu: 500m, memory: 1Gi, ephemeral-storage: 8Gi }
