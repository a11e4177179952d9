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
