{{- if .Values.metrics.podMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "ottla.name" . }}
  labels: {{ merge (include "ottla.labels" . | fromYaml) .Values.metrics.podMonitorLabels | toJson }}
spec:
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels: {{ include "ottla.labels" . }}
  podMetricsEndpoints:
    - port: monitoring
{{- end }}
