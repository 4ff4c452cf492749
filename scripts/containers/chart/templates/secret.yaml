{{- /*
Both objects are hooks, which Helm does not track: neither a rollback nor an uninstallation can
revert or delete the CA that the volumes depend on.
*/ -}}
{{- $existing := lookup "v1" "Secret" .Release.Namespace (include "quoin.secret" .) }}
{{- $certificate := dig "data" "tls.crt" "" $existing | b64dec }}
{{- if and .Release.IsInstall (not $existing) (not .Values.existingSecret) }}
{{- $ca := genCAWithKey "Quoin cluster CA" 7300 (genPrivateKey "ecdsa") }}
{{- $certificate = $ca.Cert }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "quoin.secret" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "quoin.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install
data:
  tls.crt: {{ b64enc $ca.Cert }}
  tls.key: {{ b64enc $ca.Key }}
  root-password: {{ randAlphaNum 32 | b64enc }}
{{- end }}
{{- /* Only certificates, in case the file is one from kvctl ca export, which also has the key. */}}
{{- with regexFindAll "-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----" $certificate -1 }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "quoin.name" $ }}-ca
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "quoin.labels" $ | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
data:
  ca.crt: |
    {{- join "\n" . | nindent 4 }}
{{- end }}
