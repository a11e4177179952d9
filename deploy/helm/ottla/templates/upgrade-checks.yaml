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

{{- /* forceRevision allows all of the following risks, so one refusal names them all. */}}
{{- $risks := list }}

{{- /* Counts the brokers. If the StatefulSet is stopped, deleted or uninstalled, only their volume claims show them. */}}
{{- $brokers := int ($nodes).replicas }}
{{- $counted := "brokers" }}
{{- if not $brokers }}
  {{- $counted = "brokers with volume claims" }}
  {{- range (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "").items }}
    {{- if regexMatch (printf "^data-%s-[0-9]+$" $name) .metadata.name }}
      {{- $brokers = splitList "-" .metadata.name | last | add1 | max $brokers }}
    {{- end }}
  {{- end }}
{{- end }}
{{- /* With 0 the cluster is only stopped. Kubernetes takes an empty number for 1. */}}
{{- $remaining := max 1 .Values.replicas }}
{{- if and (ne (toString .Values.replicas) "0") (lt $remaining $brokers) }}
  {{- $risks = append $risks (printf "fewer brokers: %d of %d %s would remain, without the records of the others. Set replicas=%d, unless you have drained the others with `ottla cluster drain-node`." $remaining $brokers $counted $brokers) }}
{{- end }}

{{- if $files }}
  {{- $before := get $files "server.properties" | regexFind "(?m)^ottla.node.brokers=.*" | splitList "=" | last | int }}
  {{- $after := include "ottla.brokersPerPod" . | int }}
  {{- if lt $after $before }}
    {{- $risks = append $risks (printf "fewer brokers: %d of %d brokers of each pod would remain, and a pod does not start if the others have replicas. Set brokersPerPod=%d, unless you have drained all brokers from id %d on with `ottla cluster drain`." $after $before $before (mul $after 1000)) }}
  {{- end }}
{{- end }}

{{- if $files }}
  {{- $pod := (($nodes).template | default (lookup "v1" "Pod" .Release.Namespace (print $name "-0"))).spec }}
  {{- $env := list }}
  {{- range ($pod).containers }}
    {{- if eq .name "ottla" }}{{ $env = .env }}{{ end }}
  {{- end }}
  {{- $newFiles := (include (print .Template.BasePath "/settings.yaml") . | fromYaml).data }}
  {{- $kept := include "ottla.retention" (dict "files" $newFiles "env" .Values.env) | fromJson }}
  {{- $removed := list }}
  {{- range $setting, $text := include "ottla.retention" (dict "files" $files "env" $env) | fromJson }}
    {{- if not (hasKey $kept $setting) }}{{ $removed = append $removed $text }}{{ end }}
  {{- end }}
  {{- if $removed }}
    {{- $risks = append $risks (printf "removed retention settings: %s. Without them the brokers could delete records. Keep them with --reuse-values or your whole file of values." (join ", " $removed)) }}
  {{- end }}
{{- end }}

{{- /* Kubernetes restarts the pod with the highest number even if another one is down. */}}
{{- if $files }}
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
    {{- $risks = append $risks (printf "not ready: %s. An upgrade could stop one more pod, and with it all writes. Wait until all pods are ready, unless this upgrade is the repair." (join ", " $down)) }}
  {{- end }}
{{- end }}

{{- if and $risks (ne (int .Values.forceRevision) .Release.Revision) }}
  {{- /* The values of a subchart are below its name. Its templates are in PARENT/charts/NAME/templates. */}}
  {{- $path := dir .Template.BasePath | splitList "/charts/" | rest }}
  {{- fail (printf "%s To accept all of this, add --set %s=%d" (join " Also, " $risks) (append $path "forceRevision" | join ".") .Release.Revision) }}
{{- end }}
