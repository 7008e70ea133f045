{{- $labels := pick .Values.monitoring "labels" }}
{{- with .Values.monitoring.alerts }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {{ include "quorate.metadata" (list $ "" $labels) }}
spec:
  {{- fromYaml . | toYaml | nindent 2 }}
{{- end }}
{{- if .Values.monitoring.serviceMonitor }}
{{- $label := include "quorate.label" . }}
{{- /* The alerts tell clusters apart by their job, and take each job with "backup" in its name for an agent. */}}
{{- $job := print .Release.Namespace "/" $label | replace "backup" "back-up" }}
{{- range ternary (list "") (list "" "-backup") (empty .Values.backup.target) }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: {{ include "quorate.metadata" (list $ . $labels) }}
spec:
  selector:
    matchLabels: { app.kubernetes.io/name: {{ $label }}{{ . }} }
  endpoints:
    - port: metrics
      relabelings:
        - { action: replace, targetLabel: job, replacement: {{ $job }}{{ . }} }
{{- end }}
---
# A pod without an address is no target of Prometheus, so the rules in deploy/alerts.yaml do not notice it.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {{ include "quorate.metadata" (list . "-pods" $labels) }}
spec:
  groups:
    - name: quorate-pods
      rules:
        - alert: QuorateAllPodsMissing
          expr: absent(up{job="{{ $job }}"})
          for: 1m
          labels: { severity: critical }
          annotations:
            summary: Prometheus finds no member of {{ $job }}. See `kubectl describe pods`
        - alert: QuoratePodMissing
          expr: count by (job) (up{job="{{ $job }}"}) < {{ .Values.replicas }}
          for: 3m
          labels: { severity: warning }
          annotations:
            summary: A pod of {{ $job }} does not start. See `kubectl describe pods`
        {{- if .Values.backup.target }}
        - alert: QuorateBackupPodMissing
          expr: absent(up{job="{{ $job }}-backup"} == 1)
          for: 5m
          labels: { severity: critical }
          annotations:
            summary: No backup agent of {{ $job }} answers. See `kubectl describe pods`
        {{- end }}
{{- end }}
