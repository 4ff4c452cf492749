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
    # Tells the next upgrade whether it replaces the pods.
    quoin/template-checksum: {{ include "quoin.replica" . | sha256sum | quote }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}-peers
  # A replica is not ready without a quorum, so none can wait for the one before it.
  podManagementPolicy: Parallel
  updateStrategy:
    {{- if eq (toString .Values.updateStrategy) "OnDelete" }}
    type: OnDelete
    rollingUpdate: null
    {{- else }}
    type: RollingUpdate
    # The default. OnDelete forbids the field, and server-side apply removes only what it has set.
    rollingUpdate: {partition: 0}
    {{- end }}
  selector:
    matchLabels: {{- include "quoin.selector" . | nindent 6 }}
  template:
    {{- include "quoin.replica" . | nindent 4 }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec: {{- include "quoin.claim" .Values.data | nindent 8 }}
    {{- if .Values.backups.enabled }}
    - metadata:
        name: backups
      spec: {{- include "quoin.claim" .Values.backups | nindent 8 }}
    {{- end }}
