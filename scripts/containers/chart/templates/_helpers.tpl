{{/* A StatefulSet's name has at most 52 characters, because its revision label adds 11. */}}
{{- define "quoin.name" -}}
{{- $name := ternary .Release.Name (print .Release.Name "-quoin") (contains "quoin" .Release.Name) -}}
{{- $name | replace "." "-" | trunc 52 | trimSuffix "-" -}}
{{- end }}

{{- define "quoin.secret" -}}
{{- .Values.existingSecret | default (include "quoin.name" .) -}}
{{- end }}

{{- define "quoin.labels" -}}
app.kubernetes.io/name: quoin
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* The component keeps the pods of hook Jobs out of the Services and the disruption budget. */}}
{{- define "quoin.selector" -}}
{{ include "quoin.labels" . }}
app.kubernetes.io/component: replica
{{- end }}

{{/* The founders' host names, comma-separated. */}}
{{- define "quoin.founders" -}}
{{- $name := include "quoin.name" . -}}
{{- range $index := until (int .Values.founders) -}}
{{- if $index }},{{ end -}}
{{ $name }}-{{ $index }}.{{ $name }}-peers.{{ $.Release.Namespace }}.svc.{{ $.Values.clusterDomain }}
{{- end -}}
{{- end }}

{{/* Helm reads on, off and no as booleans (YAML 1.1). Turns them back into kvnode's words. */}}
{{- define "quoin.restoreWords" -}}
{{- $onOff := dict "true" "on" "false" "off" -}}
{{- $words := dict "debug.coredumps" $onOff "health.moves" $onOff "reads.lease" $onOff
  "tls.clients" $onOff "tls.members" $onOff "tls.ask" (dict "false" "no") -}}
{{- range $name, $section := . -}}
{{- if kindIs "bool" $section -}}
{{- fail (printf "config.%s cannot be on or off; see CONFIGURATION.md for its values" $name) -}}
{{- else if kindIs "map" $section -}}
{{- range $key, $value := $section -}}
{{- if kindIs "bool" $value -}}
{{- $path := printf "%s.%s" $name $key -}}
{{- $word := dig $path (toString $value) "" $words -}}
{{- if not $word -}}
{{- fail (printf "config.%s cannot be %s; see CONFIGURATION.md for its values" $path (ternary "on" "off" $value)) -}}
{{- end -}}
{{- $_ := set $section $key $word -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end }}

{{/* Rejects the tls settings with which no pod would ever become ready. */}}
{{- define "quoin.checkTLS" -}}
{{- if eq (toString .ask) "required" -}}
{{- fail "config.tls.ask cannot be required, because the kubelet's probes have no client certificate; use optional: clients must authenticate either way" -}}
{{- end -}}
{{- range $key := list "clients" "members" -}}
{{- if ne (get $ $key | default "on" | toString) "on" -}}
{{- fail (printf "config.tls.%s must be on, because replicas authenticate each other with TLS; remove it" $key) -}}
{{- end -}}
{{- end -}}
{{- end }}

{{/* node.yaml. It must not depend on replicas, or scaling would restart every pod. */}}
{{- define "quoin.config" -}}
{{- $config := deepCopy (.Values.config | default dict) -}}
{{- range list "node" "listen" "cluster" "vip" -}}
{{- if hasKey $config . -}}
{{- fail (printf "config.%s cannot be set, because the chart determines it; remove it" .) -}}
{{- end -}}
{{- end -}}
{{- include "quoin.restoreWords" $config -}}
{{- include "quoin.checkTLS" ($config.tls | default dict) -}}
{{- $cluster := dict "founders" (include "quoin.founders" . | splitList ",") "secret" "/etc/quoin-secret" -}}
{{- with .Values.restore }}{{ $_ := set $cluster "restore" . }}{{ end -}}
{{- $name := include "quoin.name" . -}}
{{- $qualified := printf "%s.%s" $name .Release.Namespace -}}
{{- $names := list $name $qualified (print $qualified ".svc") (print $qualified ".svc." .Values.clusterDomain) -}}
{{- $_ := mergeOverwrite $config (dict
  "node" (dict "data" "/var/lib/quoin/data")
  "listen" (dict "client" "[::]:7379" "peer" "[::]:7380")
  "http" (dict "names" (concat $names (dig "http" "names" list $config)))
  "cluster" $cluster) -}}
{{- if .Values.backups.enabled -}}
{{- $_ := merge $config (dict "backup" (dict "to" "/var/backups/quoin")) -}}
{{- end -}}
{{- toYaml $config -}}
{{- end }}

{{/* What the pods of replicas and of hook Jobs have in common. */}}
{{- define "quoin.pod" -}}
# A Service named quoin-... would otherwise set QUOIN_... variables, which are configuration.
enableServiceLinks: false
automountServiceAccountToken: false
securityContext: {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- end }}

{{- define "quoin.container" -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
{{- end }}

{{- define "quoin.secretVolume" -}}
- name: secret
  secret:
    secretName: {{ include "quoin.secret" . }}
    # 0440: the files belong to root, and are read through fsGroup.
    defaultMode: 288
{{- end }}

{{- define "quoin.claim" -}}
accessModes: [ReadWriteOnce]
{{- with .storageClass }}
storageClassName: {{ quote . }}
{{- end }}
resources:
  requests:
    storage: {{ quote .size }}
{{- end }}

{{- /* A hook that runs kvctl as root. Takes the chart's context and the job. */}}
{{- define "quoin.hook" }}
{{- $job := last . }}
{{- with first . }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "quoin.name" . }}-{{ $job.name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "quoin.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: {{ $job.hooks }}
    helm.sh/hook-weight: {{ $job.weight | default 0 | quote }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: {{ $job.retries }}
  {{- if not $job.isReadOnly }}
  # Below Helm's default timeout, so that nothing is changed after Helm has reported a failure.
  activeDeadlineSeconds: 240
  {{- end }}
  template:
    metadata:
      labels:
        {{- include "quoin.labels" . | nindent 8 }}
        app.kubernetes.io/component: {{ $job.name }}
        {{- with .Values.podLabels }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      {{- include "quoin.pod" . | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: {{ $job.name }}
          {{- include "quoin.container" . | nindent 10 }}
          command:
            - kvctl
            {{- range $job.arguments }}
            - {{ quote . }}
            {{- end }}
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
{{- end }}
{{- end }}
