{{/* A value as an HCL literal. */}}
{{- define "signalbox.hcl" -}}
{{ toRawJson . | replace "${" "$${" | replace "%{" "%%{" }}
{{- end }}

{{- define "signalbox.listen" -}}
local.pod_has_ipv6 ? "[::]:{{ . }}" : "0.0.0.0:{{ . }}"
{{- end }}

{{- define "signalbox.serverBlock" -}}
{{- $values := .Values -}}
locals {
  pod_has_ipv6 = strcontains(env("POD_IP"), ":")
}

server {
  listen = {{ include "signalbox.listen" 8080 }}
  data_dir = "/var/lib/signalbox/data"
  public_url = {{ include "signalbox.publicUrl" . | include "signalbox.hcl" }}
  {{- if $values.daemon.metrics }}
  metrics_listen = {{ include "signalbox.listen" 9090 }}
  {{- end }}
  {{- with $values.daemon.passEnv }}
  pass_env = {{ include "signalbox.hcl" . }}
  {{- end }}
  {{- range $setting, $secret := dict "database_url" $values.database "encryption_key" $values.encryption }}
  {{- if $secret.existingSecret }}
  {{ $setting }} = file("/etc/signalbox-secrets/{{ $secret.existingSecret }}/{{ $secret.key }}")
  {{- end }}
  {{- end }}
  {{- with $values.bucket.settings }}
  bucket {
    {{- range $setting, $value := . }}
    {{ $setting }} = {{ include "signalbox.hcl" $value }}
    {{- end }}
    {{- with $values.bucket.existingSecret }}
    access_key = file("/etc/signalbox-secrets/{{ . }}/access_key")
    secret_key = file("/etc/signalbox-secrets/{{ . }}/secret_key")
    {{- end }}
  }
  {{- end }}
  {{- if $values.cluster.enabled }}
  cluster {
    address = format(local.pod_has_ipv6 ? "[%s]:8080" : "%s:8080", env("POD_IP"))
    agent_pool = {{ include "signalbox.hcl" $values.cluster.agentPool }}
  }
  {{- end }}
{{ $values.config.server }}
}
{{- end }}

{{/* config.main comes first, so that errors have its line numbers. */}}
{{- define "signalbox.configFile" -}}
{{ .Values.config.main }}

{{ include "signalbox.serverBlock" . }}
{{ range $key, $pool := include "signalbox.pools" (list . "agents") | fromJson }}
agent_pool "{{ $key }}" {
  token_sha256 = {{ include "signalbox.hcl" $pool.tokenSha256 }}
}
{{ end }}
{{- range $key, $pool := include "signalbox.pools" (list . "jobs") | fromJson }}
agent_pool "{{ $key }}" {
  kubernetes {
    namespace = "{{ $pool.namespace }}"
    pod_template = "pod-{{ $key }}.yaml"
    address = "{{ include "signalbox.serviceUrl" $ }}"
    max_jobs = {{ $pool.maxJobs }}
    start_time_limit = {{ include "signalbox.hcl" $pool.startTimeLimit }}
    {{- with $pool.passEnv }}
    pass_env = {{ include "signalbox.hcl" . }}
    {{- end }}
  }
}
{{ end }}
{{- end }}
