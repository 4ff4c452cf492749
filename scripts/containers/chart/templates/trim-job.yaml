{{- /*
Removes members before their pods are deleted, and again afterwards, because a removed replica that
restarts in between adds itself again. This needs a quorum, so other upgrades skip it. A rollback
cannot: it runs the hooks as they were rendered for the earlier revision.
*/ -}}
{{- $name := include "quoin.name" . }}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace $name | dig "spec" "replicas" 0 }}
{{- $hooks := "pre-rollback,post-rollback" }}
{{- if gt (int $installed) (int .Values.replicas) }}{{ $hooks = print $hooks ",pre-upgrade,post-upgrade" }}{{ end }}
{{- include "quoin.hook" (list . (dict "name" "trim" "hooks" $hooks "retries" 3 "arguments" (list "member" "trim" .Values.replicas))) }}
