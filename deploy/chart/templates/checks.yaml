{{- /* Refuses the combinations of values that would not work, or would have no effect. */}}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,47}$" (include "quorate.name" .)) }}
  {{- fail "the name of the release becomes a host name; begin it with a letter, and use no dot and at most 40 characters" }}
{{- end }}
{{- with .Values }}
  {{- if ne (or (hasPrefix "/" .backup.target) (hasPrefix "/" .init.from)) (ne .backup.claim "") }}
    {{- fail "backup.claim and a path below /backup in backup.target or init.from need each other" }}
  {{- end }}
  {{- if and (or (hasPrefix "s3:" .backup.target) (hasPrefix "s3:" .init.from)) (not .backup.secret) }}
    {{- fail "S3 needs backup.secret, with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY" }}
  {{- end }}
  {{- if and (not .backup.target) (or .backup.extraArgs (and .backup.secret (not .init.from))) }}
    {{- fail "backup.extraArgs and backup.secret have no effect without backup.target" }}
  {{- end }}
  {{- if and (not .init.enabled) (or .init.from .init.replaces .init.extraArgs) }}
    {{- fail "init.from, init.replaces and init.extraArgs have no effect with init.enabled=false" }}
  {{- end }}
  {{- if and (not .tls.enabled) .tls.hosts }}
    {{- fail "tls.hosts has no effect with tls.enabled=false" }}
  {{- end }}
  {{- if and .monitoring.labels (not (or .monitoring.serviceMonitor .monitoring.alerts)) }}
    {{- fail "monitoring.labels has no effect without monitoring.serviceMonitor or monitoring.alerts" }}
  {{- end }}
  {{- if and .monitoring.alerts (not (fromYaml .monitoring.alerts).groups) }}
    {{- fail "monitoring.alerts takes the text of the rules; write --set-file monitoring.alerts=deploy/alerts.yaml" }}
  {{- end }}
{{- end }}
