{{- $name := include "quoin.name" . }}
{{- $founders := include "quoin.founders" . }}
{{- if lt (int .Values.replicas) (int .Values.founders) }}
{{- fail (printf "replicas (%v) cannot be lower than founders (%v); for a smaller new cluster, set both" .Values.replicas .Values.founders) }}
{{- end }}
{{- $isMounted := and .Values.backups.enabled (hasPrefix "/var/backups/quoin/" (print .Values.restore "/")) }}
{{- range .Values.extraVolumeMounts }}
{{- $isMounted = or $isMounted (hasPrefix (print (clean .mountPath) "/") (print $.Values.restore "/")) }}
{{- end }}
{{- if and .Values.restore (not $isMounted) }}
{{- fail (printf "restore (%s) is on no volume; use /var/backups/quoin with backups.enabled, or a path in extraVolumeMounts" .Values.restore) }}
{{- end }}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace $name | dig "metadata" "annotations" "quoin/founders" $founders }}
{{- if ne $installed $founders }}
{{- fail (printf "founders and clusterDomain cannot be changed: the cluster was founded by %s. To scale, set replicas" $installed) }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "quoin.labels" . | nindent 4 }}
  annotations:
    quoin/founders: {{ quote $founders }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}-peers
  # A replica is not ready without a quorum, so none can wait for the one before it.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "quoin.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "quoin.selector" . | nindent 8 }}
        {{- with .Values.podLabels }}{{ toYaml . | nindent 8 }}{{ end }}
      annotations:
        # A node reads its configuration only at startup.
        checksum/config: {{ include "quoin.config" . | sha256sum | quote }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      {{- include "quoin.pod" . | nindent 6 }}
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
          {{- include "quoin.container" . | nindent 10 }}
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
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: config, mountPath: /etc/quoin, readOnly: true}
            - {name: secret, mountPath: /etc/quoin-secret, readOnly: true}
            - {name: data, mountPath: /var/lib/quoin}
            {{- if .Values.backups.enabled }}
            - {name: backups, mountPath: /var/backups/quoin}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        - name: config
          configMap:
            name: {{ $name }}
        {{- include "quoin.secretVolume" . | nindent 8 }}
        {{- with .Values.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec: {{- include "quoin.claim" .Values.data | nindent 8 }}
    {{- if .Values.backups.enabled }}
    - metadata:
        name: backups
      spec: {{- include "quoin.claim" .Values.backups | nindent 8 }}
    {{- end }}
