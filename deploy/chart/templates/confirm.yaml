{{- /*
Without --wait-for-jobs, Helm ignores the result of the Job in init.yaml. This hook fails with it, where the hook before the
change cannot know the result. Helm then does not keep the values of a restore that has not happened.
*/}}
{{- if or .Values.init.from .Values.init.replaces .Values.tls.keySecret }}
{{- $flags := list (print "--name=" (include "quorate.name" .)) (print "--job=" (include "quorate.init.name" .)) }}
{{ include "quorate.hook" (dict "root" . "events" "post-install,post-upgrade,post-rollback" "command" "confirm" "flags" $flags "account" "-init") }}
{{- end }}
