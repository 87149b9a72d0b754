# Generated from config/helm/signalbox by `just manifests`; see docs/guides/kubernetes.md.
# The namespaces, the daemon's service account, and its permissions.
apiVersion: v1
kind: Namespace
metadata:
  name: signalbox
---
# Any account that can create a Job can mount any Secret of its namespace, so runs have their own.
apiVersion: v1
kind: Namespace
metadata:
  name: "signalbox-runs"
  labels:
    pod-security.kubernetes.io/enforce: restricted
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: "signalbox"
  namespace: "signalbox"
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: "signalbox"
  namespace: "signalbox-runs"
rules:
  - apiGroups: [batch]
    resources: [jobs]
    verbs: [create, list, delete]
  # Each Job's token. The garbage collector deletes it with the Job.
  - apiGroups: [""]
    resources: [secrets]
    verbs: [create]
  # To explain why a pod has not started.
  - apiGroups: [""]
    resources: [pods, events]
    verbs: [list]
  # Optional: a dry run tests the pod template against Pod Security.
  - apiGroups: [""]
    resources: [pods]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: "signalbox"
  namespace: "signalbox-runs"
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: "signalbox"
subjects:
  - kind: ServiceAccount
    name: "signalbox"
    namespace: "signalbox"
