{{- if (.Values.networkPolicy).enabled }}
{{- $namespace := list (dict "podSelector" dict) }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "name" . }}
  labels: {{- include "labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {{- include "selector" . | nindent 14 }}
    - from:
        - podSelector:
            matchLabels: {{- include "usersSelector" . | nindent 14 }}
        - podSelector:
            matchLabels: {{- include "recoverySelector" . | nindent 14 }}
      ports: [{port: 7401}]
    {{- /* Some network plugins ignore endPort, so each port of a range is listed. */}}
    - from: {{ .Values.networkPolicy.clients | default $namespace | toJson }}
      ports: [{port: 6379}, {port: 26379}, {port: 7401}, {port: 7431}{{ range until (include "redisCluster" . | int) }}, {port: {{ add 7000 . }}}{{ end }}]
    - from: {{ .Values.networkPolicy.monitoring | default $namespace | toJson }}
      ports: [{port: 7441}]
{{- end }}
