{{- define "ottla.name" -}}
{{ ternary .Release.Name (printf "%s-ottla" .Release.Name) (contains "ottla" .Release.Name) | trunc 52 | trimSuffix "-" }}
{{- end }}

{{- define "ottla.labels" -}}
{ app.kubernetes.io/name: ottla, app.kubernetes.io/instance: {{ quote .Release.Name }} }
{{- end }}

{{- define "ottla.nodesDomain" -}}
{{ include "ottla.name" . }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* The names of the Service for clients, separated by commas. */}}
{{- define "ottla.serviceHosts" -}}
{{- $host := printf "%s.%s" (include "ottla.name" .) .Release.Namespace -}}
{{ include "ottla.name" . }},{{ $host }},{{ $host }}.svc,{{ $host }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* With no replicas the cluster is only stopped. */}}
{{- define "ottla.controllers" -}}
{{ min .Values.controllers (.Values.replicas | default .Values.controllers) }}
{{- end }}

{{/* With --reuse-values from an older chart the value is missing. Broker 32 would need port 9404 of the probes. */}}
{{- define "ottla.brokersPerPod" -}}
{{- $count := ternary "1" (toString .Values.brokersPerPod) (kindIs "invalid" .Values.brokersPerPod) }}
{{- if not (regexMatch "^([1-9]|[12][0-9]|3[01])$" $count) }}
  {{- fail (printf "brokersPerPod=%s: give a number from 1 to 31" $count) }}
{{- end }}
{{- if or (hasKey .Values.settings "ottla.node.brokers") (toJson .Values.env | contains "KAFKA_OTTLA_NODE_BROKERS") }}
  {{- fail "set brokersPerPod in place of ottla.node.brokers or its variable, because the chart derives ports from it" }}
{{- end }}
{{- $count }}
{{- end }}

{{/* The bytes of a quantity. The API server stores 1.5Gi as 1536Mi. */}}
{{- define "ottla.bytes" -}}
{{- $units := dict "m" 1e-3 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "Ki" 0x400 "Mi" 0x100000 "Gi" 0x40000000 "Ti" 0x10000000000 "Pi" 0x4000000000000 -}}
{{- $unit := toString . | regexFind "[a-zA-Z]*$" -}}
{{ mulf (toString . | trimSuffix $unit) (get $units $unit | default 1) }}
{{- end }}

{{/*
The settings that decide when data is deleted, from the .files of the ConfigMap and the .env of a pod.
The result is JSON, with a text for messages under each name. In the pattern, a dot also matches the _ of a variable.
*/}}
{{- define "ottla.retention" -}}
{{- $pattern := "(?i)(retention.(ms|minutes|hours|bytes|extra.ms)|log.cleanup.policy|log.cleaner.(enable|min.compaction.lag.ms)|ottla.remote.delete.enable)$" }}
{{- $found := dict }}
{{- range get .files "server.properties" | splitList "\n" }}
  {{- $name := splitList "=" . | first }}
  {{- if and (regexMatch $pattern $name) (not (regexMatch "= *(null)?$" .)) }}{{ $_ := set $found $name . }}{{ end }}
{{- end }}
{{- range .env }}
  {{- if and (hasPrefix "KAFKA_" .name) (regexMatch $pattern .name) (or .value .valueFrom) }}
    {{- $_ := set $found .name (print .name " in env") }}
  {{- end }}
{{- end }}
{{- toJson $found }}
{{- end }}

{{- define "ottla.adminSecret" -}}
{{ .Values.security.adminSecret | default (printf "%s-admin" (include "ottla.name" .)) }}
{{- end }}

{{- define "ottla.tlsSecret" -}}
{{ .Values.security.tlsSecret | default (printf "%s-tls" (include "ottla.name" .)) }}
{{- end }}

{{- define "ottla.container" -}}
image: {{ required "image: build deploy/Dockerfile, push it, and give its name with --set image=NAME" .Values.image | quote }}
imagePullPolicy: {{ .Values.imagePullPolicy }}
resources: {{ toJson .Values.resources }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end }}
