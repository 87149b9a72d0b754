# The daemon; see docs/guides/kubernetes.md. Apply rbac.yaml first, and create the Secret with the daemon's files:
#   kubectl -n signalbox create secret generic signalbox-config --from-file=signalbox.hcl --from-file=pod-template.yaml
# In the server block, set listen = "0.0.0.0:8080", data_dir = "/var/lib/signalbox/data" and public_url.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: signalbox
  namespace: signalbox
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: { storage: 20Gi }
---
apiVersion: v1
kind: Service
metadata:
  name: signalbox
  namespace: signalbox
spec:
  selector: { app.kubernetes.io/name: signalbox }
  ports:
    - { name: http, port: 8080 }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: signalbox
  namespace: signalbox
spec:
  replicas: 1
  strategy: { type: Recreate }
  selector:
    matchLabels: { app.kubernetes.io/name: signalbox }
  template:
    metadata:
      labels: { app.kubernetes.io/name: signalbox }
    spec:
      serviceAccountName: signalbox
      enableServiceLinks: false
      # For the applies of workspaces without a pool, which run in this pod.
      terminationGracePeriodSeconds: 3600
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        fsGroup: 10001
        # Otherwise every start makes the daemon's private files accessible to the group.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: signalbox
          # Build it from config/Containerfile.
          image: registry.example.com/signalbox:0.1.0
          ports:
            - { name: http, containerPort: 8080 }
          readinessProbe:
            # Not /healthz: the only daemon must stay reachable when its disk is full.
            httpGet: { path: /api/v2/ping, port: http }
          resources:
            requests: { cpu: 250m, memory: 256Mi }
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: config, mountPath: /etc/signalbox, readOnly: true }
            - { name: data, mountPath: /var/lib/signalbox }
      volumes:
        - name: config
          secret: { secretName: signalbox-config }
        - name: data
          persistentVolumeClaim: { claimName: signalbox }
