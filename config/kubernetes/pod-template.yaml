# Generated from config/helm/signalbox by `just manifests`; see docs/guides/kubernetes.md.
# The pod of each plan and apply. The daemon reads this file, so do not apply it with kubectl.
metadata:
  annotations:
    cluster-autoscaler.kubernetes.io/safe-to-evict: "false"
    karpenter.sh/do-not-disrupt: "true"
  labels:
    app.kubernetes.io/name: signalbox-run
spec:
  containers:
  - args: []
    image: registry.example.com/signalbox:0.2.0
    imagePullPolicy: IfNotPresent
    name: agent
    resources:
      requests:
        cpu: 500m
        ephemeral-storage: 8Gi
        memory: 1Gi
    securityContext:
      allowPrivilegeEscalation: false
      capabilities:
        drop:
        - ALL
      readOnlyRootFilesystem: true
    volumeMounts:
    - mountPath: /tmp
      name: tmp
    - mountPath: /var/tmp
      name: var-tmp
  enableServiceLinks: false
  securityContext:
    fsGroup: 10001
    fsGroupChangePolicy: OnRootMismatch
    runAsGroup: 10001
    runAsNonRoot: true
    runAsUser: 10001
    seccompProfile:
      type: RuntimeDefault
  serviceAccountName: default
  volumes:
  - emptyDir: {}
    name: tmp
  - emptyDir: {}
    name: var-tmp
