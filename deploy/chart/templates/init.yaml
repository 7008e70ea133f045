{{- /*
Founds the cluster once. This Job starts together with the members. With --wait, Helm would start a post-install hook
only when the members are ready, and they wait for this Job.
*/}}
{{- define "quorate.init.rules" -}}
- { apiGroups: [""], resources: [configmaps], verbs: [create] }
- { apiGroups: [""], resources: [configmaps], verbs: [get, update], resourceNames: [{{ include "quorate.name" . }}-founded] }
{{- end }}

{{- if .Values.init.enabled }}
{{- $name := include "quorate.name" . }}
{{- /* The name of the Service would stand only for the pods that run already. */}}
{{- $peers := list }}
{{- range until (int .Values.replicas) }}
  {{- $peers = append $peers (printf "%s-%d.%s" $name . (include "quorate.domain" $)) }}
{{- end }}
{{- $command := list "quorate" "kubernetes" "init" (print "--name=" $name) (print "--peers=" (join "," $peers)) "--timeout=30m" }}
{{- range $flag, $value := pick .Values.init "from" "replaces" }}
  {{- if $value }}{{ $command = append $command (printf "--%s=%s" $flag $value) }}{{ end }}
{{- end }}
{{- $pod := include "quorate.tool" (list . .Values.init.from (concat $command .Values.init.extraArgs)) }}
{{ include "quorate.account" (dict "metadata" (include "quorate.metadata" (list . "-init")) "rules" (include "quorate.init.rules" .)) }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- /* A Job cannot be changed, so each version has its own name. */}}
  {{- $version := print $pod .Release.Revision .Chart.Version | sha256sum | trunc 8 }}
  {{- include "quorate.metadata" (list . (print "-init-" $version)) | nindent 2 }}
spec:
  template:
    metadata:
      labels: { app.kubernetes.io/name: {{ $name }}-init }
    spec:
      restartPolicy: Never
      serviceAccountName: {{ $name }}-init
      {{- $pod | nindent 6 }}
{{- end }}
