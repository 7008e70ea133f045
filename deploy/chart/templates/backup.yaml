{{- if .Values.backup.target }}
{{- $name := include "quorate.name" . }}
{{- $endpoints := printf "--endpoints=%s-client.%s.svc:2379" $name .Release.Namespace }}
{{- $command := concat (list "quoratectl" "backup" "run" .Values.backup.target $endpoints) .Values.backup.extraArgs }}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "quorate.metadata" (list . "-backup") | nindent 2 }}
spec:
  replicas: 1
  # The volume may allow only one node.
  strategy: { type: Recreate }
  selector:
    matchLabels: { app.kubernetes.io/name: {{ $name }}-backup }
  template:
    metadata:
      labels: { app.kubernetes.io/name: {{ $name }}-backup }
    spec:
      automountServiceAccountToken: false
      {{- include "quorate.tool" (list . .Values.backup.target $command) | nindent 6 }}
{{- end }}
