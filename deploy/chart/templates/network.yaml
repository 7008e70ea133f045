{{- $label := include "quorate.label" . }}
apiVersion: v1
kind: Service
metadata: {{ include "quorate.metadata" (list . "") }}
spec:
  clusterIP: None
  # No member is ready before they have found each other.
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: {{ $label }} }
  ports:
    - { name: client, port: 2379 }
    - { name: peer, port: 2380 }
    - { name: metrics, port: 2381 }
---
apiVersion: v1
kind: Service
metadata: {{ include "quorate.metadata" (list . "-client" (dict "annotations" (.Values.service).annotations)) }}
spec:
  {{- with (.Values.service).type }}
  type: {{ . }}
  {{- end }}
  selector: { app.kubernetes.io/name: {{ $label }} }
  ports:
    - { name: client, port: 2379 }
{{- if .Values.networkPolicy }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{ include "quorate.metadata" (list . "") }}
spec:
  podSelector:
    matchLabels: { app.kubernetes.io/name: {{ $label }} }
  ingress:
    - ports: [{ port: 2379 }, { port: 2381 }]
    - ports: [{ port: 2380 }]
      from:
        - podSelector:
            matchExpressions:
              - { key: app.kubernetes.io/name, operator: In, values: [{{ $label }}, {{ $label }}-init] }
{{- end }}
