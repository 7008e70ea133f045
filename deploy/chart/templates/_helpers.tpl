{{/* The name of the StatefulSet. The names of all other objects begin with it. */}}
{{- define "quorate.name" -}}
{{ .Release.Name }}{{ if not (contains "quorate" .Release.Name) }}-quorate{{ end }}
{{- end }}

{{- define "quorate.domain" -}}
{{ include "quorate.name" . }}.{{ .Release.Namespace }}.svc
{{- end }}

{{- define "quorate.scheme" -}}
{{ ternary "https" "http" .Values.tls.enabled }}
{{- end }}

{{- define "quorate.keySecret" -}}
{{ .Values.tls.keySecret | default (printf "%s-key" (include "quorate.name" .)) | quote }}
{{- end }}

{{/* Takes the root and the suffix of the name. */}}
{{- define "quorate.metadata" -}}
{{- $root := first . -}}
name: {{ include "quorate.name" $root }}{{ last . }}
namespace: {{ quote $root.Release.Namespace }}
labels:
  app.kubernetes.io/name: {{ include "quorate.name" $root }}{{ last . }}
  app.kubernetes.io/instance: {{ quote $root.Release.Name }}
{{- end }}

{{/* Takes a list of arguments. Kubernetes would expand $(NAME) in them. */}}
{{- define "quorate.args" -}}
{{- range . }}
- {{ replace "$" "$$" . | quote }}
{{- end }}
{{- end }}

{{- define "quorate.pod" -}}
enableServiceLinks: false
securityContext: {{ toJson .Values.podSecurityContext }}
{{- range $field, $value := pick .Values "nodeSelector" "tolerations" "priorityClassName" }}
{{- if $value }}
{{ $field }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "quorate.container" -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end }}

{{/* With these variables, the commands in `kubectl exec` need no flags. */}}
{{- define "quorate.access" -}}
{{- if .Values.tls.enabled -}}
- { name: QUORATE_CLUSTER_KEY, value: /etc/quorate/cluster.pem }
- { name: ETCDCTL_CLUSTER_KEY, value: /etc/quorate/cluster.pem }
{{- else -}}
- { name: QUORATE_INSECURE, value: "true" }
{{- end }}
{{- end }}

{{- define "quorate.mounts" -}}
- { name: key, mountPath: /etc/quorate, readOnly: true }
- { name: tmp, mountPath: /tmp }
{{- end }}

{{- define "quorate.volumes" -}}
- name: key
  # The mode is 0440.
  secret: { secretName: {{ include "quorate.keySecret" . }}, defaultMode: 288 }
- { name: tmp, emptyDir: {} }
{{- end }}

{{/* The rest of a pod that may use a backup. Takes the root, the location of the backup or "", and the command. */}}
{{- define "quorate.tool" -}}
{{- $root := first . }}
{{- $location := index . 1 }}
{{- $secret := and $location $root.Values.backup.secret }}
{{- include "quorate.pod" $root }}
containers:
  - name: quorate
    {{- include "quorate.container" $root | nindent 4 }}
    resources: {{ toJson $root.Values.toolResources }}
    command:
      {{- include "quorate.args" (last .) | indent 6 }}
    env:
      {{- include "quorate.access" $root | nindent 6 }}
    {{- if $secret }}
    envFrom:
      - secretRef: { name: {{ quote $secret }} }
    {{- end }}
    volumeMounts:
      {{- include "quorate.mounts" $root | nindent 6 }}
      {{- if hasPrefix "/" $location }}
      - { name: backup, mountPath: /backup }
      {{- end }}
      {{- if $secret }}
      - { name: secret, mountPath: /etc/backup, readOnly: true }
      {{- end }}
volumes:
  {{- include "quorate.volumes" $root | nindent 2 }}
  {{- if $secret }}
  - name: secret
    secret: { secretName: {{ quote $secret }}, defaultMode: 288 }
  {{- end }}
  {{- if hasPrefix "/" $location }}
  - name: backup
    persistentVolumeClaim: { claimName: {{ quote $root.Values.backup.claim }} }
  {{- end }}
{{- end }}

{{/* A service account with its role. Takes their metadata and rules. */}}
{{- define "quorate.account" -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- .metadata | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- .metadata | nindent 2 }}
rules:
  {{- .rules | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- .metadata | nindent 2 }}
{{- $account := fromYaml .metadata }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $account.name }} }
subjects:
  - { kind: ServiceAccount, name: {{ $account.name }}, namespace: {{ quote $account.namespace }} }
{{- end }}
