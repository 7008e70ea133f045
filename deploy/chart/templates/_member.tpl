{{/* The pod of a member. It does not depend on `replicas`, so scaling restarts no member. */}}
{{- define "quorate.member" -}}
{{- $name := include "quorate.name" . }}
{{- $label := include "quorate.label" . }}
{{- $domain := include "quorate.domain" . }}
{{- $scheme := include "quorate.scheme" . -}}
terminationGracePeriodSeconds: 45
automountServiceAccountToken: false
{{ include "quorate.pod" . }}
{{- with .Values.affinity }}
affinity: {{ toJson . }}
{{- end }}
# A drained node counts as an empty one. So its member waits, and does not move in with another one.
topologySpreadConstraints:
  {{- range $key, $rule := dict "kubernetes.io/hostname" .Values.spread.nodes "topology.kubernetes.io/zone" .Values.spread.zones }}
  - topologyKey: {{ $key }}
    maxSkew: 1
    whenUnsatisfiable: {{ $rule }}
    labelSelector:
      matchLabels: { app.kubernetes.io/name: {{ $label }} }
  {{- end }}
containers:
  - name: quorate
    {{- include "quorate.container" . | nindent 4 }}
    resources: {{ toJson .Values.resources }}
    env:
      - name: POD
        valueFrom:
          fieldRef: { fieldPath: metadata.name }
      # Empty, unless Kubernetes copies this label from the node.
      - name: QUORATE_ZONE
        valueFrom:
          fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" }
      - name: QUORATE_NODE
        valueFrom:
          fieldRef: { fieldPath: spec.nodeName }
      - { name: QUORATE_PEERS, value: {{ $domain }} }
      {{- include "quorate.access" . | nindent 6 }}
      {{- include "quorate.password" . | nindent 6 }}
      {{- range .Values.extraEnvVars }}
      - {{ toJson . | replace "$" "$$" }}
      {{- end }}
    args:
      - start
      - --name=$(POD)
      - --data-dir=/var/lib/quorate/data
      - --listen-client-urls={{ $scheme }}://0.0.0.0:2379
      - --listen-peer-urls={{ $scheme }}://0.0.0.0:2380
      - --listen-metrics-urls=http://0.0.0.0:2381
      - --advertise-client-urls={{ $scheme }}://$(POD).{{ $domain }}:2379
      - --initial-advertise-peer-urls={{ $scheme }}://$(POD).{{ $domain }}:2380
      - --auto-compaction-retention={{ toJson .Values.autoCompactionRetention | trimAll "\"" }}
      # A pod that returns after a scale-down has the volume of a removed member.
      - --rejoin-removed
      {{- if .Values.tls.enabled }}
      {{- $hosts := .Values.tls.hosts }}
      {{- range list (print $name "-client") $name (print "$(POD)." $name) }}
        {{- $host := print . "." $.Release.Namespace }}
        {{- $hosts = concat $hosts (list . $host (print $host ".svc") (print $host ".svc." $.Values.tls.clusterDomain)) }}
      {{- end }}
      - --certificate-hosts={{ join "," $hosts }}
      {{- end }}
      {{- include "quorate.args" .Values.extraArgs | indent 6 }}
    ports:
      - { name: client, containerPort: 2379 }
      - { name: peer, containerPort: 2380 }
      - { name: metrics, containerPort: 2381 }
    # /livez needs no quorum, so a lost quorum restarts nobody.
    startupProbe:
      httpGet: { path: /livez, port: metrics }
      periodSeconds: 2
      timeoutSeconds: 5
      failureThreshold: 300
    livenessProbe:
      httpGet: { path: /livez, port: metrics }
      timeoutSeconds: 10
      failureThreshold: 6
    readinessProbe:
      httpGet: { path: /readyz, port: metrics }
      periodSeconds: 3
      timeoutSeconds: 10
    volumeMounts:
      - { name: data, mountPath: /var/lib/quorate }
      {{- include "quorate.mounts" . | nindent 6 }}
      {{- range .Values.extraVolumeMounts }}
      - {{ toJson . }}
      {{- end }}
volumes:
  {{- include "quorate.volumes" . | nindent 2 }}
  {{- range .Values.extraVolumes }}
  - {{ toJson . }}
  {{- end }}
{{- end }}

{{- define "quorate.member.marks" -}}
{{- $own := dict "annotations" (dict "quorate/chart" .Chart.Name) -}}
{{ include "quorate.marks" (list . "" (dict "labels" .Values.podLabels "annotations" .Values.podAnnotations) $own) }}
{{- end }}

{{/* Tells the hook which pods a change restarts. Comments do not count. */}}
{{- define "quorate.member.checksum" -}}
{{ print (include "quorate.member.marks" .) (include "quorate.member" . | fromYaml | toJson) | sha256sum | trunc 10 | print "t" }}
{{- end }}
