{{- if .Values.daemon.enabled }}
{{- $daemon := include "signalbox.daemon" . | fromJson }}
{{- $pod := include "signalbox.pod" (list $daemon (include "signalbox.daemonPod" .)) }}
apiVersion: v1
kind: Service
{{ include "signalbox.metadata" $daemon }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector: {{ include "signalbox.selector" $daemon }}
  ports:
    - { name: http, port: 8080 }
---
{{- if .Values.cluster.enabled }}
{{ include "signalbox.statefulSet" $daemon }}
  replicas: {{ .Values.cluster.replicas }}
  template: {{- $pod | nindent 4 }}
{{- if .Values.cluster.disruptionBudget }}
---
{{ include "signalbox.disruptionBudget" $daemon }}
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
{{- end }}
{{- else }}
apiVersion: apps/v1
kind: Deployment
{{ include "signalbox.metadata" $daemon }}
spec:
  replicas: 1
  strategy: { type: Recreate }
  selector:
    matchLabels: {{ include "signalbox.selector" $daemon }}
  template: {{- $pod | nindent 4 }}
{{- if not $daemon.existingClaim }}
---
apiVersion: v1
kind: PersistentVolumeClaim
{{ include "signalbox.metadata" $daemon }}
  annotations: { helm.sh/resource-policy: keep }
spec: {{- include "signalbox.claimSpec" $daemon | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}
