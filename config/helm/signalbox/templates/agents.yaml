{{- $address := ternary (include "signalbox.serviceUrl" .) .Values.publicUrl .Values.daemon.enabled }}
{{- range include "signalbox.pools" (list . "agents") | fromJson }}
{{- include "signalbox.serviceAccount" . }}
---
{{ include "signalbox.statefulSet" . }}
  replicas: {{ .replicas }}
  template: {{- include "signalbox.pod" (list . (include "signalbox.agentPod" (set . "address" $address))) | nindent 4 }}
{{- if .disruptionBudget }}
---
{{ include "signalbox.disruptionBudget" . }}
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
{{- end }}
{{- end }}
