{{- /*
A StatefulSet replaces its pods from the highest ordinal down, even while a lower one is down, and
ignores the disruption budget. This hook stops an upgrade or a rollback that would thereby lose the
quorum. It runs after the trim hook, because it must judge the members that remain.

An upgrade skips it if no pod would be replaced, or if none is ready, which leaves nothing to lose.
A rollback cannot: it runs the hooks as they were rendered for the earlier revision.
*/ -}}
{{- if ne (toString .Values.updateStrategy) "OnDelete" }}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "quoin.name" .) }}
{{- $status := dig "status" dict $installed }}
{{- $isSame := eq (dig "metadata" "annotations" "quoin/template-checksum" "" $installed) (include "quoin.replica" . | sha256sum) }}
{{- $isRolledOut := eq (int $status.updatedReplicas) (int $status.replicas) }}
{{- $hooks := "pre-rollback" }}
{{- if and $status.readyReplicas (not (and $isSame $isRolledOut)) }}{{ $hooks = print $hooks ",pre-upgrade" }}{{ end }}
{{- $arguments := list "cluster" "wait" "--rollout" "--timeout" "30s" }}
{{- include "quoin.hook" (list . (dict "name" "rollout" "hooks" $hooks "weight" 1 "retries" 0 "isReadOnly" true "arguments" $arguments)) }}
{{- end }}
