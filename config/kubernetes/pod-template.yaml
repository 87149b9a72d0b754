# The pod of each plan and apply; see docs/guides/kubernetes.md. The daemon reads this file, so do not apply it with kubectl.
metadata:
  annotations:
    cluster-autoscaler.kubernetes.io/safe-to-evict: "false"
spec:
  securityContext:
    runAsNonRoot: true
    runAsUser: 10001
    fsGroup: 10001
    seccompProfile: { type: RuntimeDefault }
  containers:
    - name: agent
      # Build it from config/Containerfile. Its entrypoint must be `signalbox`.
      image: registry.example.com/signalbox:0.1.0
      # Further options of `signalbox agent`. A pod's disk lasts for one stage, so a cache would not help.
      args: [--provider-cache-size, "0"]
      resources:
        requests: { cpu: 500m, memory: 1Gi }
      securityContext:
        allowPrivilegeEscalation: false
        capabilities: { drop: [ALL] }
