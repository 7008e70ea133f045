{{- /* A hook that runs before each change. It refuses an unsafe one, creates the missing Secrets, and removes surplus members. */}}
{{- define "quorate.prepare.rules" -}}
{{- $name := include "quorate.name" . -}}
{{ include "quorate.job.secretRules" . }}
- { apiGroups: [""], resources: [configmaps], verbs: [create] }
- { apiGroups: [""], resources: [configmaps], verbs: [get, update], resourceNames: [{{ $name }}-founded] }
- { apiGroups: [""], resources: [pods], verbs: [list] }
- { apiGroups: [apps], resources: [statefulsets], verbs: [get, list] }
{{- with include "quorate.init.name" . }}
- { apiGroups: [batch], resources: [jobs], verbs: [get, delete], resourceNames: [{{ . }}] }
{{- end }}
{{- end }}

{{- $events := "pre-install,pre-upgrade,pre-rollback" }}
{{- $metadata := include "quorate.metadata" (list . "-prepare" (include "quorate.hook.marks" (list $events 0) | fromYaml)) }}
{{- $flags := concat (include "quorate.job.flags" . | fromJsonArray) (list
  (print "--domain=" (include "quorate.domain" .))
  (print "--replicas=" .Values.replicas)
  (print "--insecure=" (not .Values.tls.enabled))
  (print "--chart=" .Chart.Name)
  (print "--template=" (include "quorate.member.checksum" .))
  (print "--force-restart=" (.Values.forceRestart | default ""))
  (print "--job=" (include "quorate.init.name" .))) }}
{{ include "quorate.account" (dict "metadata" $metadata "rules" (include "quorate.prepare.rules" .)) }}
---
{{ include "quorate.hook" (dict "root" . "events" $events "command" "prepare" "flags" $flags "account" "-prepare") }}
