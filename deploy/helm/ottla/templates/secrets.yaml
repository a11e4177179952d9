{{- /* A Secret that exists keeps its content. Like the volumes, it also remains after an uninstall. */}}
{{- if .Values.security.enabled }}
{{- /* Without access to the cluster a lookup finds nothing. With access, even an empty list has fields. */}}
{{- if not (and .Values.security.adminSecret .Values.security.tlsSecret) }}
  {{- if not (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "") }}
    {{- fail "the chart cannot read the cluster, so new Secrets could replace the present password and certificates. With `helm template` or Argo CD, name your own in security.adminSecret and security.tlsSecret. For a trial, use --dry-run=server" }}
  {{- end }}
{{- end }}
{{- $secrets := dict }}
{{- if not .Values.security.adminSecret }}
  {{- $name := include "ottla.adminSecret" . }}
  {{- $admin := (lookup "v1" "Secret" .Release.Namespace $name).data }}
  {{- $_ := set $secrets $name ($admin | default (dict "password" (randAlphaNum 32 | b64enc))) }}
{{- end }}
{{- if not .Values.security.tlsSecret }}
  {{- $caName := printf "%s-ca" (include "ottla.name" .) }}
  {{- $ca := (lookup "v1" "Secret" .Release.Namespace $caName).data }}
  {{- if not $ca }}
    {{- $new := genCA $caName 7300 }}
    {{- $ca = dict "ca.crt" (b64enc $new.Cert) "ca.key" (b64enc $new.Key) }}
  {{- end }}
  {{- $name := include "ottla.tlsSecret" . }}
  {{- $tls := (lookup "v1" "Secret" .Release.Namespace $name).data }}
  {{- if not $tls }}
    {{- $hosts := printf "%s,*.%s,localhost" (include "ottla.serviceHosts" .) (include "ottla.nodesDomain" .) | splitList "," | compact }}
    {{- $hosts = concat $hosts (.Values.security.certificateHosts | default list) }}
    {{- $signer := buildCustomCert (get $ca "ca.crt") (get $ca "ca.key") }}
    {{- $new := genSignedCert (trimPrefix "CN=" .Values.security.nodeSubject) nil $hosts (int .Values.security.certificateDays) $signer }}
    {{- $tls = dict "ca.crt" (get $ca "ca.crt") "tls-combined.pem" (print $new.Key $new.Cert | b64enc) }}
  {{- end }}
  {{- $_ := set $secrets $caName $ca }}
  {{- $_ := set $secrets $name $tls }}
{{- end }}
{{- range $name, $data := $secrets }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{ include "ottla.labels" $ }}
  annotations: { helm.sh/resource-policy: keep }
data: {{ toJson $data }}
{{- end }}
{{- end }}
