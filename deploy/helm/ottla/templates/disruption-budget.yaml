apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "ottla.name" . }}
  labels: {{ include "ottla.labels" . }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ include "ottla.labels" . }}
