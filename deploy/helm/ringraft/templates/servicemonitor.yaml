{{- if .Values.serviceMonitor.enabled }}
{{- $endpoint := dict "port" "admin" "path" "/metrics" }}
{{- if not .Values.insecure }}
{{- $ca := dict "secret" (dict "name" (include "caSecret" .) "key" "ca.crt") }}
{{- $_ := set $endpoint "scheme" "https" }}
{{- $_ := set $endpoint "tlsConfig" (dict "ca" $ca "serverName" (include "name" .)) }}
{{- end }}
{{- if include "generatesPassword" . }}
{{- $source := (include "passwordSource" . | fromYaml).secretKeyRef }}
{{- $_ := set $endpoint "basicAuth" (dict "username" (dict "name" $source.name "key" "username") "password" $source) }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "name" . }}
  labels:
    {{- include "labels" . | nindent 4 }}
    {{- with .Values.serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  # The alerts and the dashboard look for the job ringraft.
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels:
      {{- include "selector" . | nindent 6 }}
      app.kubernetes.io/component: nodes
  endpoints:
    - {{- mergeOverwrite $endpoint .Values.serviceMonitor.endpoint | toYaml | nindent 6 }}
{{- end }}
