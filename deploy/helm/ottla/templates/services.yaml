apiVersion: v1
kind: Service
metadata:
  name: {{ include "ottla.name" . }}
  labels: {{ include "ottla.labels" . }}
spec:
  selector: {{ include "ottla.labels" . }}
  ports:
    - { name: clients, port: 9092 }
    {{- if .Values.http.enabled }}
    - { name: api, port: 8082 }
    {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "ottla.name" . }}-nodes
  labels: {{ include "ottla.labels" . }}
spec:
  clusterIP: None
  # No node is ready before it has reached the controllers by their names.
  publishNotReadyAddresses: true
  selector: {{ include "ottla.labels" . }}
  ports:
    - { name: clients, port: 9092 }
    - { name: controllers, port: 9093 }
    - { name: brokers, port: 9094 }
    {{- range untilStep 1 (include "ottla.brokersPerPod" . | int) 1 }}
    - { name: clients-{{ . }}, port: {{ mul . 10 | add 9092 }} }
    - { name: brokers-{{ . }}, port: {{ mul . 10 | add 9094 }} }
    {{- end }}
    - { name: monitoring, port: 9404 }
