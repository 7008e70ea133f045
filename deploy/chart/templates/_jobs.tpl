{{/* The flags of both `quorate kubernetes prepare` and `init`, as a JSON list. */}}
{{- define "quorate.job.flags" -}}
{{- $source := and .Values.init.from (prepend .Values.init.extraArgs .Values.init.from | join " ") }}
{{- toJson (list
  (print "--name=" (include "quorate.name" .))
  (print "--marks=" (include "quorate.marks" (list . "")))
  (print "--users=" (join "," .Values.tls.users))
  (print "--login=" (.Values.tls.login | default false))
  (print "--key-secret=" .Values.tls.keySecret)
  (print "--replaces=" .Values.init.replaces)
  (print "--source=" $source)) }}
{{- end }}

{{- define "quorate.job.secretRules" -}}
{{- $name := include "quorate.name" . -}}
- { apiGroups: [""], resources: [secrets], verbs: [create] }
- apiGroups: [""]
  resources: [secrets]
  verbs: [get]
  resourceNames:
    - {{ include "quorate.keySecret" . }}
    - {{ $name }}-login
    {{- range .Values.tls.users }}
    - {{ $name }}-user-{{ . }}
    {{- end }}
{{- end }}

{{- define "quorate.job.failures" -}}
# A refusal is final.
podFailurePolicy:
  rules:
    - action: FailJob
      onExitCodes: { containerName: quorate, operator: In, values: [3] }
{{- end }}

{{/* The metadata that makes an object a hook. Takes the events and the weight. */}}
{{- define "quorate.hook.marks" -}}
annotations:
  helm.sh/hook: {{ first . }}
  helm.sh/hook-weight: {{ last . | quote }}
  helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
  helm.sh/hook-output-log-policy: hook-failed
{{- end }}

{{/* Takes the root, the events, the command after `quorate kubernetes`, its flags, and the suffix of its account. */}}
{{- define "quorate.hook" -}}
{{- $suffix := print "-" .command -}}
apiVersion: batch/v1
kind: Job
metadata: {{ include "quorate.metadata" (list .root $suffix (include "quorate.hook.marks" (list .events 1) | fromYaml)) }}
spec:
  # The cluster may be busy with another change of members.
  backoffLimit: 2
  {{- include "quorate.job.failures" . | nindent 2 }}
  template:
    metadata: {{ include "quorate.marks" (list .root $suffix) }}
    spec:
      restartPolicy: Never
      serviceAccountName: {{ include "quorate.name" .root }}{{ .account }}
      {{- include "quorate.pod" .root | nindent 6 }}
      containers:
        - name: quorate
          {{- include "quorate.container" .root | nindent 10 }}
          resources: {{ toJson .root.Values.toolResources }}
          args:
            {{- include "quorate.args" (concat (list "kubernetes" .command) .flags) | indent 12 }}
          env:
            # For `member history`.
            - { name: USER, value: helm }
            {{- include "quorate.password" .root | nindent 12 }}
          volumeMounts:
            - { name: tmp, mountPath: /tmp }
      volumes:
        - { name: tmp, emptyDir: { medium: Memory } }
{{- end }}

{{/* A service account with its role. Takes their metadata and rules. */}}
{{- define "quorate.account" -}}
apiVersion: v1
kind: ServiceAccount
metadata: {{ .metadata }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{ .metadata }}
rules:
  {{- .rules | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{ .metadata }}
{{- $account := fromJson .metadata }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $account.name }} }
subjects:
  - { kind: ServiceAccount, name: {{ $account.name }}, namespace: {{ quote $account.namespace }} }
{{- end }}
