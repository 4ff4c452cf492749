apiVersion: v1
kind: Service
metadata:
  name: {{ include "quoin.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "quoin.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "quoin.selector" . | nindent 4 }}
  ports:
    - {name: client, port: 7379, targetPort: client}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "quoin.name" . }}-peers
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "quoin.labels" . | nindent 4 }}
spec:
  clusterIP: None
  # No replica is ready until the replicas have found each other.
  publishNotReadyAddresses: true
  selector: {{- include "quoin.selector" . | nindent 4 }}
  ports:
    - {name: client, port: 7379, targetPort: client}
    - {name: peer, port: 7380, targetPort: peer}
