{{- if .Values.daemon.enabled }}
{{- $daemon := include "signalbox.daemon" . | fromJson }}
{{- include "signalbox.serviceAccount" $daemon }}
{{- if or .Values.jobs.pools .Values.jobs.namespace }}
{{- $role := dict "name" .Release.Name "namespace" (include "signalbox.jobNamespace" .) }}
{{- if .Values.jobs.createNamespace }}
---
# Any account that can create a Job can mount any Secret of its namespace, so runs have their own.
apiVersion: v1
kind: Namespace
metadata:
  name: {{ quote $role.namespace }}
  annotations: { helm.sh/resource-policy: keep }
  labels:
    pod-security.kubernetes.io/enforce: restricted
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
{{ include "signalbox.metadata" $role }}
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
{{ include "signalbox.metadata" $role }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ quote $role.name }}
subjects:
  - kind: ServiceAccount
    name: {{ quote $daemon.account }}
    namespace: {{ quote $daemon.namespace }}
{{- end }}
{{- end }}
