apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "quoin.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "quoin.labels" . | nindent 4 }}
data:
  node.yaml: |
    {{- include "quoin.config" . | nindent 4 }}
