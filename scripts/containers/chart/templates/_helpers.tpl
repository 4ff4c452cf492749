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

{{/* node.yaml. It must not depend on replicas, or scaling would restart every pod. */}}
{{- define "quoin.config" -}}
{{- $config := deepCopy (.Values.config | default dict) -}}
{{- range list "node" "listen" "cluster" "vip" -}}
{{- if hasKey $config . -}}
{{- fail (printf "config.%s cannot be set, because the chart determines it; remove it" .) -}}
{{- end -}}
{{- end -}}
{{- $cluster := dict "founders" (include "quoin.founders" . | splitList ",") "secret" "/etc/quoin-secret" -}}
{{- with .Values.restore }}{{ $_ := set $cluster "restore" . }}{{ end -}}
{{- $name := include "quoin.name" . -}}
{{- $qualified := printf "%s.%s" $name .Release.Namespace -}}
{{- $names := list $name $qualified (print $qualified ".svc") (print $qualified ".svc." .Values.clusterDomain) -}}
{{- $_ := mergeOverwrite $config (dict
  "node" (dict "data" "/var/lib/quoin/data")
  "listen" (dict "client" "0.0.0.0:7379" "peer" "0.0.0.0:7380")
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
