{{- /* Refuses the combinations of values that would not work, or would have no effect. */}}
{{- $name := include "quorate.name" . }}
{{- if not (and (regexMatch "^[a-z][a-z0-9-]{0,47}$" (include "quorate.label" .)) (kindIs "string" (print "name: " $name | fromYaml).name)) }}
  {{- fail "the name of the release, with nameOverride or fullnameOverride, becomes a host name; begin it with a letter, and use no dot, no keyword of YAML and at most 40 characters" }}
{{- end }}
{{- $pod := include "quorate.member" . | fromYaml }}
{{- $container := first $pod.containers }}
{{- $names := dict }}
{{- range $value, $items := dict "extraEnvVars" $container.env "extraVolumes" (append $pod.volumes (dict "name" "data")) "extraVolumeMounts" $container.volumeMounts }}
  {{- $seen := list }}
  {{- range $items }}
    {{- if and (has .name $seen) (ne $value "extraVolumeMounts") }}
      {{- fail (printf "%s has the name %s, which the pod uses already" $value .name) }}
    {{- end }}
    {{- $seen = append $seen .name }}
  {{- end }}
  {{- $_ := set $names $value (uniq $seen | sortAlpha) }}
{{- end }}
{{- if not (deepEqual $names.extraVolumes $names.extraVolumeMounts) }}
  {{- fail "extraVolumes and extraVolumeMounts must have the same names" }}
{{- end }}
{{- with .Values }}
  {{- range .extraVolumeMounts }}
    {{- if hasPrefix "/var/lib/quorate/" (print (clean .mountPath) "/") }}
      {{- fail "extraVolumeMounts would hide the data in /var/lib/quorate; choose another mountPath" }}
    {{- end }}
  {{- end }}
  {{- range $key := keys (.commonLabels | default dict) (.podLabels | default dict) (.commonAnnotations | default dict) }}
    {{- if regexMatch "^(app.kubernetes.io/(name|instance)$|helm.sh/hook|quorate/)" $key }}
      {{- fail (printf "the chart sets %s itself; remove it from the labels and annotations" $key) }}
    {{- end }}
  {{- end }}
  {{- if and .nameOverride .fullnameOverride }}
    {{- fail "nameOverride has no effect with fullnameOverride" }}
  {{- end }}
  {{- if and .tls.enabled (.auth).rootPasswordSecret }}
    {{- fail "auth.rootPasswordSecret has no effect with TLS, where the chart acts as root with the cluster key; leave the values under auth empty" }}
  {{- end }}
  {{- if and (.auth).rootPasswordKey (not (.auth).rootPasswordSecret) }}
    {{- fail "auth.rootPasswordKey has no effect without auth.rootPasswordSecret" }}
  {{- end }}
  {{- if ne (or (hasPrefix "/" .backup.target) (hasPrefix "/" .init.from)) (ne .backup.claim "") }}
    {{- fail "backup.claim and a path below /backup in backup.target or init.from need each other" }}
  {{- end }}
  {{- if and (or (hasPrefix "s3:" .backup.target) (hasPrefix "s3:" .init.from)) (not .backup.secret) (not (.backup.serviceAccount).create) }}
    {{- fail "S3 needs backup.secret, with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or backup.serviceAccount.create for a role" }}
  {{- end }}
  {{- if and (.backup.serviceAccount).annotations (not (.backup.serviceAccount).create) }}
    {{- fail "backup.serviceAccount.annotations has no effect without backup.serviceAccount.create" }}
  {{- end }}
  {{- if and (not .backup.target) (or .backup.extraArgs (and .backup.secret (not .init.from))) }}
    {{- fail "backup.extraArgs and backup.secret have no effect without backup.target" }}
  {{- end }}
  {{- if and (not .init.enabled) (not .init.replaces) (or .init.from .init.extraArgs) }}
    {{- fail "init.from and init.extraArgs have no effect with init.enabled=false; name the lost cluster in init.replaces, or set init.enabled=true in a new namespace" }}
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
