{{- if and .Values.daemon.enabled (not .Values.config.existingSecret) }}
{{- $files := dict "signalbox.hcl" (include "signalbox.configFile" .) }}
{{- range $key, $pool := include "signalbox.pools" (list . "jobs") | fromJson }}
  {{- $template := include "signalbox.pod" (list $pool (include "signalbox.jobPod" $pool)) }}
  {{- $_ := set $files (printf "pod-%s.yaml" $key) (println $template) }}
{{- end }}
{{- range $name, $text := .Values.config.files }}
  {{- if hasKey $files $name }}{{ fail (printf "the chart generates %s; rename it in config.files" $name) }}{{ end }}
  {{- $_ := set $files $name $text }}
{{- end }}
apiVersion: v1
kind: Secret
{{ include "signalbox.metadata" (dict "name" (printf "%s-config" .Release.Name) "namespace" .Release.Namespace) }}
data:
  {{- range $name, $text := $files }}
  {{ quote $name }}: {{ b64enc $text | quote }}
  {{- end }}
{{- end }}
