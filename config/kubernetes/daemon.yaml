# Generated from config/helm/signalbox by `just manifests`; see docs/guides/kubernetes.md.
# The daemon. Set its image, apply rbac.yaml and create the Secret signalbox-config first.
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: "signalbox"
  namespace: "signalbox"
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: { storage: 20Gi }
---
apiVersion: v1
kind: Service
metadata:
  name: "signalbox"
  namespace: "signalbox"
spec:
  type: ClusterIP
  selector: { app.kubernetes.io/name: "signalbox" }
  ports:
    - { name: http, port: 8080 }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: "signalbox"
  namespace: "signalbox"
spec:
  replicas: 1
  strategy: { type: Recreate }
  selector:
    matchLabels: { app.kubernetes.io/name: "signalbox" }
  template:
    metadata:
      annotations:
        cluster-autoscaler.kubernetes.io/safe-to-evict: "false"
        karpenter.sh/do-not-disrupt: "true"
      labels:
        app.kubernetes.io/name: signalbox
    spec:
      automountServiceAccountToken: true
      containers:
      - args:
        - serve
        - --config
        - /etc/signalbox/signalbox.hcl
        env:
        - name: POD_IP
          valueFrom:
            fieldRef:
              fieldPath: status.podIP
        image: registry.example.com/signalbox:0.2.0
        imagePullPolicy: IfNotPresent
        livenessProbe:
          failureThreshold: 12
          httpGet:
            path: /livez
            port: http
          timeoutSeconds: 10
        name: signalbox
        ports:
        - containerPort: 8080
          name: http
        readinessProbe:
          httpGet:
            path: /livez
            port: http
          timeoutSeconds: 10
        resources:
          requests:
            cpu: 250m
            memory: 1Gi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        startupProbe:
          failureThreshold: 900
          httpGet:
            path: /livez
            port: http
          periodSeconds: 2
        volumeMounts:
        - mountPath: /etc/signalbox
          name: config
          readOnly: true
        - mountPath: /var/lib/signalbox
          name: data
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
      serviceAccountName: signalbox
      terminationGracePeriodSeconds: 3600
      volumes:
      - name: config
        secret:
          defaultMode: 288
          secretName: signalbox-config
      - name: data
        persistentVolumeClaim:
          claimName: signalbox
      - emptyDir: {}
        name: tmp
      - emptyDir: {}
        name: var-tmp
