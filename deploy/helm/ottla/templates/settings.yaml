{{- $name := include "ottla.name" . }}
{{- $domain := include "ottla.nodesDomain" . }}
{{- $voters := list }}
{{- range until (include "ottla.controllers" . | int) }}
{{- $voters = append $voters (printf "%d@%s-%d.%s:9093" . $name . $domain) }}
{{- end }}
{{- $protocols := dict "CLIENT" "PLAINTEXT" "BROKER" "PLAINTEXT" "CONTROLLER" "PLAINTEXT" }}
{{- if .Values.security.enabled }}
{{- $protocols = dict "CLIENT" "SASL_SSL" "BROKER" "SSL" "CONTROLLER" "SSL" }}
{{- end }}
{{- range get .Values.settings "listener.security.protocol.map" | nospace | upper | splitList "," | compact }}
{{- $_ := set $protocols (splitList ":" . | first) (splitList ":" . | last) }}
{{- end }}
{{- $protocolMap := list }}
{{- range $listener, $protocol := $protocols }}
{{- $protocolMap = append $protocolMap (printf "%s:%s" $listener $protocol) }}
{{- end }}
{{- $settings := omit .Values.settings "listeners" "advertised.listeners" "listener.security.protocol.map" }}
{{- /* The balancer is on for a new release. The annotation keeps it on, and releases of older charts lack it. */}}
{{- $installed := lookup "v1" "ConfigMap" .Release.Namespace $name }}
{{- $balances := or .Release.IsInstall (dig "metadata" "annotations" "ottla/balancer" "" $installed | eq "true") }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{ include "ottla.labels" . }}
  annotations: { ottla/balancer: {{ quote $balances }} }
data:
  {{- (.Files.Glob "files/*").AsConfig | nindent 2 }}
  server.properties: |
    controller.quorum.voters={{ join "," $voters }}
    controller.listener.names=CONTROLLER
    inter.broker.listener.name=BROKER
    listener.security.protocol.map={{ join "," $protocolMap }}
    log.dirs=/var/lib/kafka/data
    {{- if ne (include "ottla.brokersPerPod" .) "1" }}
    ottla.node.brokers={{ include "ottla.brokersPerPod" . }}
    {{- end }}
    {{- if and $balances (not (hasKey $settings "ottla.balancer.enable")) }}
    ottla.balancer.enable=true
    {{- end }}
    ottla.monitoring.listeners=http://0.0.0.0:9404
    {{- if .Values.http.enabled }}
    ottla.http.listeners={{ ternary "https" "http" .Values.security.enabled }}://0.0.0.0:8082
    ottla.http.allowed.hosts={{ include "ottla.serviceHosts" . }},*.{{ $domain }}
    {{- $hosts := get $settings "ottla.http.allowed.hosts" }}
    {{- /* Adds the user's names. An empty text allows every name, so it replaces the list, like other settings. */}}
    {{- if and (kindIs "string" $hosts) (nospace $hosts) }},{{ nospace $hosts }}
    {{- $settings = omit $settings "ottla.http.allowed.hosts" }}
    {{- end }}
    {{- end }}
    {{- if .Values.security.enabled }}
    ottla.insecure.listeners.enable=false
    listener.name.broker.ssl.client.auth=required
    listener.name.controller.ssl.client.auth=required
    ssl.keystore.location=/etc/ottla/tls/tls-combined.pem
    ssl.truststore.location=/etc/ottla/tls/ca.crt
    sasl.enabled.mechanisms=SCRAM-SHA-512,SCRAM-SHA-256
    authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
    super.users=User:admin;User:{{ .Values.security.nodeSubject }}{{ with get $settings "super.users" }};{{ . }}{{ end }}
    config.providers=chart{{ with get $settings "config.providers" }},{{ . }}{{ end }}
    {{- $settings = omit $settings "super.users" "config.providers" }}
    config.providers.chart.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider
    ottla.initial.users=SCRAM-SHA-512=[name=admin,password="${chart:/etc/ottla/admin:password}"]
    {{- end }}
    {{- range $setting, $value := $settings }}
    {{- if or (kindIs "map" $value) (kindIs "slice" $value) }}
    {{- fail (printf "settings.%s must be text or a number; with --set, write a backslash before each dot of a name" $setting) }}
    {{- end }}
    {{- /* Without toJson, a large number would get an exponent. */}}
    {{ $setting }}={{ ternary (toString $value) (toJson $value) (kindIs "string" $value) | replace "\\" "\\\\" | replace "\n" "\\n" }}
    {{- end }}
  # For commands in a pod.
  client.properties: |
    client.id=ottla-cli
    {{- if .Values.security.enabled }}
    security.protocol=SSL
    ssl.keystore.location=/etc/ottla/tls/tls-combined.pem
    ssl.truststore.location=/etc/ottla/tls/ca.crt
    {{- end }}
