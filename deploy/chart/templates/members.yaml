{{- /*
The selector and the volumes equal those of deploy/kubernetes.yaml, so that the chart can take its cluster over. The pod
does not depend on `replicas`, so scaling restarts no member.
*/}}
{{- $name := include "quorate.name" . }}
{{- $domain := include "quorate.domain" . }}
{{- $scheme := include "quorate.scheme" . }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "quorate.metadata" (list . "") | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: {{ $name }} }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "quorate.metadata" (list . "") | nindent 2 }}
spec:
  serviceName: {{ $name }}
  replicas: {{ .Values.replicas }}
  # The first member would wait for a quorum forever.
  podManagementPolicy: Parallel
  minReadySeconds: {{ .Values.minReadySeconds }}
  selector:
    matchLabels: { app.kubernetes.io/name: {{ $name }} }
  template:
    metadata:
      labels: { app.kubernetes.io/name: {{ $name }} }
      {{- with .Values.podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      terminationGracePeriodSeconds: 15
      automountServiceAccountToken: false
      {{- include "quorate.pod" . | nindent 6 }}
      topologySpreadConstraints:
        {{- range $key, $rule := dict "kubernetes.io/hostname" .Values.spread.nodes "topology.kubernetes.io/zone" .Values.spread.zones }}
        - topologyKey: {{ $key }}
          maxSkew: 1
          whenUnsatisfiable: {{ $rule }}
          # Nodes that accept no member do not count as empty ones.
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: { app.kubernetes.io/name: {{ $name }} }
        {{- end }}
      containers:
        - name: quorate
          {{- include "quorate.container" . | nindent 10 }}
          resources: {{ toJson .Values.resources }}
          env:
            - name: POD
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            # Empty, unless Kubernetes copies this label from the node.
            - name: QUORATE_ZONE
              valueFrom:
                fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" }
            - { name: QUORATE_PEERS, value: {{ $domain }} }
            {{- include "quorate.access" . | nindent 12 }}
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
            {{- include "quorate.args" .Values.extraArgs | indent 12 }}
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
            {{- include "quorate.mounts" . | nindent 12 }}
      volumes:
        {{- include "quorate.volumes" . | nindent 8 }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: { storage: {{ .Values.storage.size }} }
