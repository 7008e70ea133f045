{{/* `helm upgrade --reuse-values` lacks the defaults that an earlier chart did not have. So templates do without them. */}}

{{/* The name of the StatefulSet. The names of all other objects begin with it. */}}
{{- define "quorate.name" -}}
{{- $word := .Values.nameOverride | default "quorate" -}}
{{ .Values.fullnameOverride | default (ternary .Release.Name (print .Release.Name "-" $word) (contains $word .Release.Name)) }}
{{- end }}

{{/* Selectors cannot change, and have only this label. A name such as etcd would also select the pods of other charts. */}}
{{- define "quorate.label" -}}
{{- $name := include "quorate.name" . -}}
{{ $name }}{{ if not (contains "quorate" $name) }}-quorate{{ end }}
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

{{/* Labels and annotations as JSON. Takes the root, the suffix of the name, and any more metadata. */}}
{{- define "quorate.marks" -}}
{{- $root := first . }}
{{- $common := dict "labels" $root.Values.commonLabels "annotations" $root.Values.commonAnnotations }}
{{- $labels := dict "app.kubernetes.io/name" (print (include "quorate.label" $root) (index . 1)) "app.kubernetes.io/instance" $root.Release.Name }}
{{- $marks := dict }}
{{- range concat (list $common) (slice . 2) (list (dict "labels" $labels)) }}
  {{- range $field, $value := . }}
    {{- if $value }}{{ $marks = mergeOverwrite $marks (dict $field (deepCopy $value)) }}{{ end }}
  {{- end }}
{{- end }}
{{- toJson $marks }}
{{- end }}

{{/* The same with the name and the namespace. */}}
{{- define "quorate.metadata" -}}
{{- $root := first . }}
{{- $place := dict "name" (print (include "quorate.name" $root) (index . 1)) "namespace" $root.Release.Namespace }}
{{- merge (include "quorate.marks" . | fromJson) $place | toJson }}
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

{{/* A member must start without this Secret, and a hook runs before a parent chart creates it. */}}
{{- define "quorate.password" -}}
{{- if (.Values.auth).rootPasswordSecret -}}
- { name: ETCDCTL_USER, value: root }
- name: ETCDCTL_PASSWORD
  valueFrom:
    secretKeyRef:
      name: {{ quote .Values.auth.rootPasswordSecret }}
      key: {{ .Values.auth.rootPasswordKey | default "password" | quote }}
      optional: true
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

{{/* The rest of a pod that may use a backup. Takes the root, the location of the backup or "", the command, and more fields of the container. */}}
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
      {{- include "quorate.args" (index . 2) | indent 6 }}
    {{- last . | nindent 4 }}
    env:
      {{- include "quorate.access" $root | nindent 6 }}
      {{- include "quorate.password" $root | nindent 6 }}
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
