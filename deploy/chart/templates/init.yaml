{{- /*
Bootstraps the cluster once. This Job starts together with the members. With --wait, Helm would start a post-install hook
only when the members are ready, and they wait for this Job.
*/}}
{{- define "quorate.init.rules" -}}
- { apiGroups: [""], resources: [configmaps], verbs: [create] }
- { apiGroups: [""], resources: [configmaps], verbs: [get, update], resourceNames: [{{ include "quorate.name" . }}-founded] }
- { apiGroups: [batch], resources: [jobs], verbs: [get], resourceNames: [{{ include "quorate.init.name" . }}] }
{{- if .Values.tls.keySecret }}
{{ include "quorate.job.secretRules" . }}
{{- end }}
{{- end }}

{{- define "quorate.init.spec" -}}
{{- $name := include "quorate.name" . }}
{{- /* The name of the Service would stand only for the pods that run already. */}}
{{- $peers := list }}
{{- range until (int .Values.replicas) }}
  {{- $peers = append $peers (printf "%s-%d.%s" $name . (include "quorate.domain" $)) }}
{{- end }}
{{- $command := list "quorate" "kubernetes" "init" (print "--peers=" (join "," $peers)) "--timeout=30m" }}
{{- with .Values.init.from }}{{ $command = append $command (print "--from=" .) }}{{ end }}
{{- if not (or .Values.init.enabled .Values.init.replaces) }}{{ $command = append $command "--only-secrets" }}{{ end }}
{{- $command = concat $command (include "quorate.job.flags" . | fromJsonArray) .Values.init.extraArgs }}
{{- include "quorate.job.failures" . }}
template:
  metadata: {{ include "quorate.marks" (list . "-init") }}
  spec:
    restartPolicy: Never
    serviceAccountName: {{ $name }}-init
    {{- include "quorate.tool" (list . .Values.init.from $command "") | nindent 4 }}
{{- end }}

{{- /* A Job cannot be changed, so each version has its own name. Empty if the Job has nothing to do. */}}
{{- define "quorate.init.name" -}}
{{- if or .Values.init.enabled .Values.init.replaces .Values.tls.keySecret -}}
{{ include "quorate.name" . }}-init-{{ print (include "quorate.init.spec" .) .Release.Revision .Chart.Version | sha256sum | trunc 8 }}
{{- end }}
{{- end }}

{{- with include "quorate.init.name" . }}
{{- $role := dict "annotations" (and $.Values.init.from ($.Values.backup.serviceAccount).annotations) }}
{{ include "quorate.account" (dict "metadata" (include "quorate.metadata" (list $ "-init" $role)) "rules" (include "quorate.init.rules" $)) }}
---
apiVersion: batch/v1
kind: Job
metadata: {{ include "quorate.metadata" (list $ "-init" (dict "name" .)) }}
spec:
  {{- include "quorate.init.spec" $ | nindent 2 }}
{{- end }}
