{{- /* The agent is ready while the target has each write that is older than two minutes. Takes the host and the port of its metrics. */}}
{{- define "quorate.backup.probe" -}}
ports:
  - { name: metrics, containerPort: {{ last . }} }
readinessProbe:
  exec:
    command:
      - node
      - --eval
      - >-
        http.get(process.argv[1], async (response) => {
        const [, seconds] = /^quorate_backup_complete_timestamp_seconds (.+)/m.exec((await response.toArray()).join(""));
        process.exit(Math.abs(Date.now() / 1000 - seconds) < 120 ? 0 : 1); })
      - {{ printf "http://%s:%s/metrics" (first . | default "127.0.0.1") (last .) | quote }}
  timeoutSeconds: 10
{{- end }}

{{- if .Values.backup.target }}
{{- $label := include "quorate.label" . }}
{{- $endpoints := printf "--endpoints=%s-client.%s.svc:2379" (include "quorate.name" .) .Release.Namespace }}
{{- $command := concat (list "quoratectl" "backup" "run" .Values.backup.target $endpoints "--metrics-addr=:2382") .Values.backup.extraArgs }}
{{- /* The last of these flags counts. */}}
{{- $address := list }}
{{- range $command }}
  {{- if hasPrefix "--metrics-addr=" . }}
    {{- $address = regexReplaceAll "^[^=]*=(?:http://)?(.*):([0-9]+)(?:/.*)?$" . "${1} ${2}" | splitList " " }}
  {{- end }}
{{- end }}
{{- $account := .Values.backup.serviceAccount | default dict }}
{{- if $account.create }}
apiVersion: v1
kind: ServiceAccount
metadata: {{ include "quorate.metadata" (list . "-backup" (dict "annotations" $account.annotations)) }}
---
{{- end }}
apiVersion: apps/v1
kind: Deployment
metadata: {{ include "quorate.metadata" (list . "-backup") }}
spec:
  replicas: 1
  # The volume may allow only one node.
  strategy: { type: Recreate }
  selector:
    matchLabels: { app.kubernetes.io/name: {{ $label }}-backup }
  template:
    metadata: {{ include "quorate.marks" (list . "-backup") }}
    spec:
      {{- if $account.create }}
      serviceAccountName: {{ include "quorate.name" . }}-backup
      {{- end }}
      automountServiceAccountToken: false
      {{- include "quorate.tool" (list . .Values.backup.target $command (include "quorate.backup.probe" $address)) | nindent 6 }}
---
apiVersion: v1
kind: Service
metadata: {{ include "quorate.metadata" (list . "-backup") }}
spec:
  clusterIP: None
  # The metrics matter most while the agent fails.
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: {{ $label }}-backup }
  ports:
    - { name: metrics, port: {{ last $address }} }
{{- end }}
