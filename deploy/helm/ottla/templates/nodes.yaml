{{- $name := include "ottla.name" . }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{ include "ottla.labels" . }}
  {{- /* Repeats the warning of the notes, which Helm does not print for a subchart or with `helm template`. */}}
  {{- with include "ottla.unknownValues" . }}
  annotations: { ottla/unknown-values: {{ quote . }} }
  {{- end }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}-nodes
  # The first start needs all controllers. An upgrade restarts one pod at a time, if all are ready before it.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{ include "ottla.labels" . }}
  template:
    metadata:
      labels: {{ include "ottla.labels" . }}
      annotations:
        ottla/settings: {{ include (print .Template.BasePath "/settings.yaml") . | sha256sum | quote }}
        {{- if not .Values.metrics.podMonitor }}
        prometheus.io/scrape: "true"
        prometheus.io/port: "9404"
        {{- end }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      serviceAccountName: {{ $name }}
      # A Service with the name kafka would add variables that look like settings.
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ add .Values.inSyncWaitSeconds 120 }}
      securityContext: {{ toJson .Values.podSecurityContext }}
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      affinity:
        {{- with .Values.affinity }}{{ toYaml . | nindent 8 }}{{ end }}
        {{- if not .Values.affinity.podAntiAffinity }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{ include "ottla.labels" . }}
        {{- end }}
      {{- if .Values.racks.nodeLabel }}
      topologySpreadConstraints:
        - topologyKey: {{ .Values.racks.nodeLabel }}
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{ include "ottla.labels" . }}
      initContainers:
        - name: rack
          {{- include "ottla.container" . | nindent 10 }}
          command: [node, /mnt/shared/config/rack.mjs]
          env:
            - { name: MACHINE, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }
            - { name: LABEL, value: {{ quote .Values.racks.nodeLabel }} }
            - { name: NODE_EXTRA_CA_CERTS, value: /etc/ottla/api/ca.crt }
          volumeMounts:
            - { name: settings, mountPath: /mnt/shared/config }
            - { name: tmp, mountPath: /tmp }
            - { name: api, mountPath: /etc/ottla/api }
      {{- end }}
      containers:
        - name: ottla
          {{- include "ottla.container" . | nindent 10 }}
          command:
            - sh
            - /mnt/shared/config/start.sh
            - --log=json
            {{- if and .Values.http.enabled (not .Values.security.enabled) }}
            - --insecure
            {{- end }}
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: NODES_DOMAIN, value: {{ include "ottla.nodesDomain" . }} }
            - { name: CONTROLLERS, value: {{ include "ottla.controllers" . | quote }} }
            - { name: OTTLA_BOOTSTRAP, value: "$(POD_NAME).$(NODES_DOMAIN):9094" }
            {{- /* In a variable, Kubernetes replaces $(POD_NAME). */}}
            {{- with get .Values.settings "listeners" }}
            - { name: KAFKA_LISTENERS, value: {{ quote . }} }
            {{- end }}
            {{- with get .Values.settings "advertised.listeners" }}
            - { name: KAFKA_ADVERTISED_LISTENERS, value: {{ quote . }} }
            {{- end }}
            {{- with .Values.env }}{{ toYaml . | nindent 12 }}{{ end }}
          ports:
            - { name: clients, containerPort: 9092 }
            {{- range untilStep 1 (include "ottla.brokersPerPod" . | int) 1 }}
            - { name: clients-{{ . }}, containerPort: {{ mul . 10 | add 9092 }} }
            {{- end }}
            - { name: monitoring, containerPort: 9404 }
          livenessProbe:
            httpGet: { path: /healthz, port: 9404 }
            timeoutSeconds: 10
            failureThreshold: 6
            terminationGracePeriodSeconds: 30
          readinessProbe:
            httpGet: { path: /readyz, port: 9404 }
            timeoutSeconds: 5
            periodSeconds: 5
          lifecycle:
            preStop:
              exec:
                command: [node, /mnt/shared/config/before-stop.mjs, {{ int .Values.inSyncWaitSeconds | quote }}]
          volumeMounts:
            - { name: data, mountPath: /var/lib/kafka/data }
            - { name: settings, mountPath: /mnt/shared/config }
            - { name: tmp, mountPath: /tmp }
            {{- if .Values.security.enabled }}
            - { name: tls, mountPath: /etc/ottla/tls }
            - { name: admin, mountPath: /etc/ottla/admin }
            {{- end }}
            {{- with .Values.volumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        - { name: settings, configMap: { name: {{ $name }} } }
        - { name: tmp, emptyDir: {} }
        {{- if .Values.security.enabled }}
        - { name: tls, secret: { secretName: {{ include "ottla.tlsSecret" . }} } }
        - { name: admin, secret: { secretName: {{ include "ottla.adminSecret" . }} } }
        {{- end }}
        {{- if .Values.racks.nodeLabel }}
        - name: api
          projected:
            sources:
              - serviceAccountToken: { path: token, expirationSeconds: 600 }
              - configMap: { name: kube-root-ca.crt }
        {{- end }}
        {{- with .Values.volumes }}{{ toYaml . | nindent 8 }}{{ end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: { storage: {{ quote .Values.storage.size }} }
