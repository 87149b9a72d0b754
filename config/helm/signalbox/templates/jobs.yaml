{{- range include "signalbox.pools" (list . "jobs") | fromJson }}
{{- include "signalbox.serviceAccount" . }}
{{- if .disruptionBudget }}
---
{{ include "signalbox.disruptionBudget" . }}
  # More than any max_jobs, because the pods of Jobs do not support `maxUnavailable: 0`.
  minAvailable: 1001
{{- end }}
{{- if or .providerMirror.path .providerMirror.url }}
---
apiVersion: v1
kind: ConfigMap
{{ include "signalbox.metadata" . }}
data:
  terraformrc: |
    provider_installation {
      {{- with .providerMirror.path }}
      filesystem_mirror {
        path = {{ quote . }}
      }
      {{- end }}
      {{- with .providerMirror.url }}
      network_mirror {
        url = {{ quote . }}
      }
      {{- end }}
      {{- if .providerMirror.direct }}
      direct {}
      {{- end }}
    }
{{- end }}
{{- end }}
