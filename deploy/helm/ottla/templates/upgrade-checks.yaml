{{- /*
Refuses an upgrade that would harm the cluster, before Helm changes anything. It creates no object.
`helm template` cannot read the cluster, so it checks nothing.
*/}}
{{- $name := include "ottla.name" . }}
{{- /* The ConfigMap remains while the StatefulSet is deleted for larger volumes. */}}
{{- $files := (lookup "v1" "ConfigMap" .Release.Namespace $name).data }}
{{- $nodes := (lookup "apps/v1" "StatefulSet" .Release.Namespace $name).spec }}

{{- if $files }}
  {{- $controllers := get $files "server.properties" | regexFind "controller.quorum.voters=.*" | splitList "," | len }}
  {{- if ne $controllers (include "ottla.controllers" . | int) }}
    {{- fail (printf "an upgrade cannot change the number of controllers: set controllers=%d, and at least as many replicas" $controllers) }}
  {{- end }}
  {{- $isSecured := get $files "client.properties" | contains "security.protocol=SSL" }}
  {{- if ne $isSecured .Values.security.enabled }}
    {{- fail (printf "an upgrade cannot change the security of the cluster: set security.enabled=%t" $isSecured) }}
  {{- end }}
{{- end }}

{{- if $nodes }}
  {{- $claim := (first $nodes.volumeClaimTemplates).spec }}
  {{- $size := $claim.resources.requests.storage }}
  {{- if ne (include "ottla.bytes" $size) (include "ottla.bytes" .Values.storage.size) }}
    {{- fail (printf "an upgrade cannot change storage.size=%s of a StatefulSet. Enlarge each volume claim, run `kubectl -n %s delete statefulset %s --cascade=orphan`, which stops no pod, and upgrade again" $size .Release.Namespace $name) }}
  {{- end }}
  {{- $class := $claim.storageClassName | default "" }}
  {{- if ne $class (.Values.storage.className | default "") }}
    {{- fail (printf "an upgrade cannot change the class of the volumes: set storage.className=%q" $class) }}
  {{- end }}
{{- end }}

{{- /* Kubernetes restarts the pod with the highest number even if another one is down. */}}
{{- if and $files (ne (int .Values.forceRevision) .Release.Revision) }}
  {{- $down := list }}
  {{- range until (($nodes | default .Values).replicas | int) }}
    {{- $podName := printf "%s-%d" $name . }}
    {{- $pod := lookup "v1" "Pod" $.Release.Namespace $podName }}
    {{- $isReady := false }}
    {{- range dig "status" "conditions" list $pod }}
      {{- if eq .type "Ready" }}{{ $isReady = eq .status "True" }}{{ end }}
    {{- end }}
    {{- if or (not $isReady) $pod.metadata.deletionTimestamp }}{{ $down = append $down $podName }}{{ end }}
  {{- end }}
  {{- if $down }}
    {{- fail (printf "not ready: %s. An upgrade could stop one more pod, and with it all writes. Wait until all pods are ready. If this upgrade is the repair, add --set forceRevision=%d" (join ", " $down) .Release.Revision) }}
  {{- end }}
{{- end }}
