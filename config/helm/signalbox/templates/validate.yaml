{{- /* Refuses combinations of values that would fail later, or have no effect. It renders nothing. */}}
{{- $values := .Values }}
{{- $generatesConfig := and $values.daemon.enabled (not $values.config.existingSecret) }}

{{- if $generatesConfig }}
  {{- $_ := required "set config.main, or config.existingSecret" $values.config.main }}
  {{- if and $values.cluster.enabled (not (and $values.database.existingSecret $values.bucket.settings $values.cluster.agentPool)) }}
    {{- fail "cluster.enabled needs database.existingSecret, bucket.settings and cluster.agentPool" }}
  {{- end }}
  {{- if and (or $values.bucket.existingSecret $values.bucket.settings) (not $values.bucket.settings.url) }}
    {{- fail "set bucket.settings.url" }}
  {{- end }}
{{- else }}
  {{- range $name, $value := dict
    "config.main" $values.config.main
    "config.server" $values.config.server
    "config.files" $values.config.files
    "encryption" $values.encryption.existingSecret
    "database" $values.database.existingSecret
    "bucket" (or $values.bucket.settings $values.bucket.existingSecret)
    "cluster.agentPool" $values.cluster.agentPool
    "daemon.passEnv" $values.daemon.passEnv
    "jobs.pools" $values.jobs.pools
    "publicUrl" (and $values.daemon.enabled $values.publicUrl)
  }}
    {{- if $value }}
      {{- fail (printf "%s has no effect with config.existingSecret or without a daemon; set it in the daemon's config file" $name) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- if not $values.daemon.enabled }}
  {{- $_ := required "agents without a daemon need publicUrl" $values.publicUrl }}
  {{- if or $values.ingress.host $values.cluster.enabled }}{{ fail "ingress and cluster need daemon.enabled" }}{{ end }}
{{- else if lookup "apps/v1" (ternary "Deployment" "StatefulSet" $values.cluster.enabled) .Release.Namespace .Release.Name }}
  {{- fail "changing cluster.enabled would start daemons on empty volumes; restore a backup into a new release instead" }}
{{- end }}
{{- if and $values.cluster.enabled $values.daemon.existingClaim }}
  {{- fail "each daemon of a cluster has its own volume; remove daemon.existingClaim" }}
{{- end }}
{{- if and $values.cluster.agentPool (not $values.cluster.enabled) }}
  {{- fail "cluster.agentPool needs cluster.enabled; for one daemon, set agent_pool in workspace_defaults" }}
{{- end }}
{{- if and (or $values.ingress.className $values.ingress.tlsSecret) (not $values.ingress.host) }}
  {{- fail "set ingress.host" }}
{{- end }}

{{- range $key, $pool := include "signalbox.pools" (list . "agents") | fromJson }}
  {{- $_ := required (printf "set agents.pools.%s.existingSecret" $key) $pool.existingSecret }}
  {{- if and $generatesConfig (not $pool.tokenSha256) }}{{ fail (printf "set agents.pools.%s.tokenSha256" $key) }}{{ end }}
  {{- if and $pool.tokenSha256 (not $generatesConfig) }}
    {{- fail (printf "agents.pools.%s.tokenSha256 has no effect; set token_sha256 in the daemon's config file" $key) }}
  {{- end }}
  {{- if hasKey $values.jobs.pools $key }}{{ fail (printf "agents.pools and jobs.pools both have %s; rename one" $key) }}{{ end }}
{{- end }}

{{- if eq (include "signalbox.jobNamespace" .) .Release.Namespace }}
  {{- fail "Jobs could mount the daemon's Secrets; set jobs.namespace to another namespace" }}
{{- end }}
{{- range $key, $pool := include "signalbox.pools" (list . "jobs") | fromJson }}
  {{- $mirror := $pool.providerMirror }}
  {{- if and (not $mirror.path) (or $mirror.volume (not (or $mirror.url $mirror.direct))) }}
    {{- fail (printf "set jobs.pools.%s.providerMirror.path" $key) }}
  {{- end }}
{{- end }}
