{{- $name := include "quorate.name" . }}
apiVersion: v1
kind: Service
metadata:
  {{- include "quorate.metadata" (list . "") | nindent 2 }}
spec:
  clusterIP: None
  # No member is ready before they have found each other.
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: {{ $name }} }
  ports:
    - { name: client, port: 2379 }
    - { name: peer, port: 2380 }
    - { name: metrics, port: 2381 }
---
apiVersion: v1
kind: Service
metadata:
  {{- include "quorate.metadata" (list . "-client") | nindent 2 }}
spec:
  selector: { app.kubernetes.io/name: {{ $name }} }
  ports:
    - { name: client, port: 2379 }
{{- if .Values.networkPolicy }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "quorate.metadata" (list . "") | nindent 2 }}
spec:
  podSelector:
    matchLabels: { app.kubernetes.io/name: {{ $name }} }
  ingress:
    - ports: [{ port: 2379 }, { port: 2381 }]
    - ports: [{ port: 2380 }]
      from:
        - podSelector:
            matchExpressions:
              - { key: app.kubernetes.io/name, operator: In, values: [{{ $name }}, {{ $name }}-init] }
{{- end }}
