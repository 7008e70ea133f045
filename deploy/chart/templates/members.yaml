{{- /* The selector and the volumes cannot change. They equal those of deploy/kubernetes.yaml, so that the chart can take its cluster over. */}}
{{- $name := include "quorate.name" . }}
{{- $label := include "quorate.label" . }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{ include "quorate.metadata" (list . "") }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: {{ $label }} }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {{ include "quorate.metadata" (list . "") }}
spec:
  serviceName: {{ $name }}
  replicas: {{ .Values.replicas }}
  # The first member would wait for a quorum forever.
  podManagementPolicy: Parallel
  minReadySeconds: {{ .Values.minReadySeconds }}
  selector:
    matchLabels: { app.kubernetes.io/name: {{ $label }} }
  template:
    {{- $checksum := dict "annotations" (dict "quorate/template" (include "quorate.member.checksum" .)) }}
    metadata: {{ mergeOverwrite (include "quorate.member.marks" . | fromJson) $checksum | toJson }}
    spec:
      {{- include "quorate.member" . | nindent 6 }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: { storage: {{ .Values.storage.size }} }
