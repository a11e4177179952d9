{{/*
The names of the values that the chart does not read, separated by commas. They are not refused, because a file of
values may have keys for YAML anchors or for other tools.

A template cannot read values.yaml, so its names are repeated here. The content of a value with an empty list is not
checked. The last four names are used by parent charts.
*/}}
{{- define "ottla.unknownValues" -}}
{{- $known := fromYaml `
image: []
imagePullPolicy: []
imagePullSecrets: []
replicas: []
brokersPerPod: []
controllers: []
settings: []
security: [enabled, adminSecret, tlsSecret, nodeSubject, certificateDays, certificateHosts]
storage: [size, className]
racks: [nodeLabel]
http: [enabled]
metrics: [podMonitor, podMonitorLabels]
forceRevision: []
inSyncWaitSeconds: []
clusterDomain: []
resources: []
podSecurityContext: []
serviceAccountAnnotations: []
podAnnotations: []
nodeSelector: []
tolerations: []
affinity: []
env: []
volumes: []
volumeMounts: []
global: []
enabled: []
tags: []
exports: []
` }}
{{- $unknown := list }}
{{- range $name, $value := .Values }}
  {{- if not (hasKey $known $name) }}
    {{- $unknown = append $unknown $name }}
  {{- else if and (get $known $name) (kindIs "map" $value) }}
    {{- range keys $value | sortAlpha }}
      {{- if not (has . (get $known $name)) }}{{ $unknown = append $unknown (print $name "." .) }}{{ end }}
    {{- end }}
  {{- end }}
{{- end }}
{{- join ", " $unknown }}
{{- end }}
