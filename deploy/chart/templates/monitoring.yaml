{{- $metadata := merge (include "quorate.metadata" (list . "") | fromYaml) (pick .Values.monitoring "labels") }}
{{- if .Values.monitoring.serviceMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: {{ toJson $metadata }}
spec:
  selector:
    matchLabels: { app.kubernetes.io/name: {{ include "quorate.name" . }} }
  endpoints:
    - port: metrics
      # The alerts tell clusters apart by their job.
      relabelings:
        - { action: replace, targetLabel: job, replacement: {{ .Release.Namespace }}/{{ include "quorate.name" . }} }
{{- end }}
{{- with .Values.monitoring.alerts }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {{ toJson $metadata }}
spec:
  {{- fromYaml . | toYaml | nindent 2 }}
{{- end }}
