{{- /* The command fails, and is repeated, until every pod runs the new image. */ -}}
{{- if .Values.raiseLevel }}
{{- include "quoin.hook" (list . (dict "name" "level" "hooks" "post-upgrade" "retries" 5 "arguments" (list "cluster" "upgrade"))) }}
{{- end }}
