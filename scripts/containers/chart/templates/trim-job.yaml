{{- /*
Removes members before their pods are deleted, and again afterwards, because a removed replica that
restarts in between adds itself again. This needs a quorum, so other upgrades skip it. A rollback
cannot: it runs the hooks as they were rendered for the earlier revision.
*/ -}}
{{- $name := include "quoin.name" . }}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace $name | dig "spec" "replicas" 0 }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-trim
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "quoin.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-rollback,post-rollback{{ if gt (int $installed) (int .Values.replicas) }},pre-upgrade,post-upgrade{{ end }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 3
  # Below Helm's default timeout, so that no member is removed after Helm has reported a failure.
  activeDeadlineSeconds: 240
  template:
    metadata:
      labels:
        {{- include "quoin.labels" . | nindent 8 }}
        app.kubernetes.io/component: trim
        {{- with .Values.podLabels }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      {{- include "quoin.pod" . | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: trim
          {{- include "quoin.container" . | nindent 10 }}
          command:
            - kvctl
            - member
            - trim
            - {{ quote .Values.replicas }}
            - --secret
            - /etc/quoin-secret
            - --endpoints
            - {{ include "quoin.founders" . | replace "," ":7379," }}:7379
          resources:
            requests: {cpu: 50m, memory: 128Mi}
            limits: {memory: 256Mi}
          volumeMounts:
            - {name: secret, mountPath: /etc/quoin-secret, readOnly: true}
      volumes: {{- include "quoin.secretVolume" . | nindent 8 }}
