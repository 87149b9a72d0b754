{{- define "signalbox.serviceUrl" -}}
http://{{ .Release.Name }}.{{ .Release.Namespace }}.svc:8080
{{- end }}

{{- define "signalbox.publicUrl" -}}
{{- if .Values.publicUrl }}{{ .Values.publicUrl }}
{{- else if .Values.ingress.host }}https://{{ .Values.ingress.host }}
{{- else }}{{ include "signalbox.serviceUrl" . }}
{{- end }}
{{- end }}

{{- define "signalbox.jobNamespace" -}}
{{ .Values.jobs.namespace | default (printf "%s-runs" .Release.Name) }}
{{- end }}

{{/*
A component is the values of the daemon or of one pool, with their defaults, `name`, `namespace` and `account`.
Takes the root context, the name, the namespace and the values.
*/}}
{{- define "signalbox.component" -}}
{{- $root := index . 0 }}
{{- $name := index . 1 }}
{{- if gt (len $name) 52 }}
  {{- fail (printf "the name %s has more than 52 characters; shorten the name of the release or pool" $name) }}
{{- end }}
{{- $image := $root.Values.image }}
{{- $own := dict "name" $name "namespace" (index . 2) "pod" (deepCopy $root.Values.pod) "pull" $image }}
{{- range slice . 3 }}{{ $own = mergeOverwrite $own (deepCopy .) }}{{ end }}
{{- $repository := required "set image.repository to an image built from config/Containerfile" $image.repository }}
{{- $_ := set $own "image" ($own.image | default (printf "%s:%s" $repository ($image.tag | default $root.Chart.AppVersion))) }}
{{- $_ = set $own "account" ($own.serviceAccount.name | default (ternary $name "default" $own.serviceAccount.create)) }}
{{- toJson $own }}
{{- end }}

{{- define "signalbox.daemon" -}}
{{ include "signalbox.component" (list . .Release.Name .Release.Namespace .Values.daemon) }}
{{- end }}

{{/* The components of `agents` or `jobs`, by pool name. Takes the root context and that key. */}}
{{- define "signalbox.pools" -}}
{{- $root := first . }}
{{- $kind := last . }}
{{- $values := get $root.Values $kind }}
{{- $namespace := eq $kind "jobs" | ternary (include "signalbox.jobNamespace" $root) $root.Release.Namespace }}
{{- $pools := dict }}
{{- range $key, $pool := $values.pools }}
  {{- $name := printf "%s-%s" $root.Release.Name $key }}
  {{- $_ := include "signalbox.component" (list $root $name $namespace $values.defaults $pool) | fromJson | set $pools $key }}
{{- end }}
{{- toJson $pools }}
{{- end }}

{{/* The remaining templates take a component. */}}
{{- define "signalbox.metadata" -}}
metadata:
  name: {{ quote .name }}
  namespace: {{ quote .namespace }}
{{- end }}

{{- define "signalbox.selector" -}}
{ app.kubernetes.io/name: {{ quote .name }} }
{{- end }}

{{- define "signalbox.serviceAccount" -}}
{{- if .serviceAccount.create }}
---
apiVersion: v1
kind: ServiceAccount
{{ include "signalbox.metadata" (dict "name" .account "namespace" .namespace) }}
  {{- with .serviceAccount.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "signalbox.claimSpec" -}}
accessModes: [ReadWriteOnce]
{{- with .persistence.storageClass }}
storageClassName: {{ quote . }}
{{- end }}
resources:
  requests: { storage: {{ .persistence.size }} }
{{- end }}

{{/* The caller adds `replicas` and `template`. */}}
{{- define "signalbox.statefulSet" -}}
apiVersion: apps/v1
kind: StatefulSet
{{ include "signalbox.metadata" . }}
spec:
  serviceName: {{ quote .name }}
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{ include "signalbox.selector" . }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: { name: data }
      spec: {{- include "signalbox.claimSpec" . | nindent 8 }}
{{- end }}

{{/* The caller adds the budget. */}}
{{- define "signalbox.disruptionBudget" -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
{{ include "signalbox.metadata" . }}
spec:
  selector:
    matchLabels: {{ include "signalbox.selector" . }}
{{- end }}
