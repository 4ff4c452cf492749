{{/* The pod template of the StatefulSet. */}}
{{- define "quoin.replica" -}}
{{- $name := include "quoin.name" . -}}
metadata:
  labels:
    {{- include "quoin.selector" . | nindent 4 }}
    {{- with .Values.podLabels }}{{ toYaml . | nindent 4 }}{{ end }}
  annotations:
    # A node reads its configuration only at startup.
    checksum/config: {{ include "quoin.config" . | sha256sum | quote }}
    {{- with .Values.podAnnotations }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  {{- include "quoin.pod" . | nindent 2 }}
  # Covers preStop, the leadership transfer, the drain of connections and a final snapshot.
  terminationGracePeriodSeconds: 45
  affinity:
    podAntiAffinity:
      {{- $replicas := dict "matchLabels" (include "quoin.selector" . | fromYaml) }}
      {{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $replicas }}
      {{- if eq .Values.antiAffinity "required" }}
      requiredDuringSchedulingIgnoredDuringExecution:
        - {{ toJson $term }}
      {{- else }}
      preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          podAffinityTerm: {{ toJson $term }}
      {{- end }}
  topologySpreadConstraints:
    - topologyKey: topology.kubernetes.io/zone
      maxSkew: 1
      whenUnsatisfiable: ScheduleAnyway
      labelSelector: {{ toJson $replicas }}
  containers:
    - name: quoin
      {{- include "quoin.container" . | nindent 6 }}
      command: [kvnode, --config, /etc/quoin/node.yaml]
      ports:
        - {name: client, containerPort: 7379}
        - {name: peer, containerPort: 7380}
      {{- if semverCompare ">=1.30.0-0" .Capabilities.KubeVersion.Version }}
      # The Service sends new connections to a deleted pod until every proxy has been updated.
      lifecycle:
        preStop: {sleep: {seconds: 5}}
      {{- end }}
      # The port opens only after the log is read; allow half an hour.
      startupProbe:
        httpGet: {scheme: HTTPS, port: client, path: /livez}
        periodSeconds: 2
        timeoutSeconds: 2
        failureThreshold: 900
      livenessProbe:
        httpGet: {scheme: HTTPS, port: client, path: /livez}
        periodSeconds: 10
        timeoutSeconds: 5
        failureThreshold: 6
      # An election is shorter than three periods, so it does not empty the Service.
      readinessProbe:
        httpGet: {scheme: HTTPS, port: client, path: /readyz}
        periodSeconds: 2
        timeoutSeconds: 2
        failureThreshold: 3
      resources: {{- toYaml .Values.resources | nindent 8 }}
      volumeMounts:
        - {name: config, mountPath: /etc/quoin, readOnly: true}
        - {name: secret, mountPath: /etc/quoin-secret, readOnly: true}
        - {name: data, mountPath: /var/lib/quoin}
        {{- if .Values.backups.enabled }}
        - {name: backups, mountPath: /var/backups/quoin}
        {{- end }}
        {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 8 }}{{ end }}
  volumes:
    - name: config
      configMap:
        name: {{ $name }}
    {{- include "quoin.secretVolume" . | nindent 4 }}
    {{- with .Values.extraVolumes }}{{ toYaml . | nindent 4 }}{{ end }}
{{- end }}
