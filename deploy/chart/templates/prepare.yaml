{{- /* A hook that runs before each change. It creates the missing Secrets, and removes the members above `replicas`. */}}
{{- define "quorate.prepare.metadata" -}}
{{ include "quorate.metadata" (list . "-prepare") }}
annotations:
  helm.sh/hook: pre-install,pre-upgrade,pre-rollback
  helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{- end }}

{{- define "quorate.prepare.rules" -}}
{{- $name := include "quorate.name" . -}}
- { apiGroups: [""], resources: [secrets], verbs: [create] }
- apiGroups: [""]
  resources: [secrets]
  verbs: [get]
  resourceNames:
    - {{ include "quorate.keySecret" . }}
    {{- range .Values.tls.users }}
    - {{ $name }}-user-{{ . }}
    {{- end }}
- { apiGroups: [""], resources: [configmaps], verbs: [get], resourceNames: [{{ $name }}-founded] }
- { apiGroups: [apps], resources: [statefulsets], verbs: [get], resourceNames: [{{ $name }}] }
{{- end }}

{{- $name := include "quorate.name" . }}
{{- $metadata := include "quorate.prepare.metadata" . }}
{{ include "quorate.account" (dict "metadata" $metadata "rules" (include "quorate.prepare.rules" .)) }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- $metadata | nindent 2 }}
    helm.sh/hook-weight: "1"
spec:
  # The cluster may be busy with another change of members.
  backoffLimit: 2
  template:
    metadata:
      labels: { app.kubernetes.io/name: {{ $name }}-prepare }
    spec:
      restartPolicy: Never
      serviceAccountName: {{ $name }}-prepare
      {{- include "quorate.pod" . | nindent 6 }}
      containers:
        - name: quorate
          {{- include "quorate.container" . | nindent 10 }}
          resources: {{ toJson .Values.toolResources }}
          args:
            - kubernetes
            - prepare
            - --name={{ $name }}
            - --domain={{ include "quorate.domain" . }}
            - --replicas={{ .Values.replicas }}
            - --users={{ join "," .Values.tls.users }}
            - --key-secret={{ .Values.tls.keySecret }}
            - --insecure={{ not .Values.tls.enabled }}
          env:
            # For `member history`.
            - { name: USER, value: helm }
          volumeMounts:
            - { name: tmp, mountPath: /tmp }
      volumes:
        - { name: tmp, emptyDir: { medium: Memory } }
