{{- $values := .Values.prometheusRule | default dict }}
{{- if $values.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "name" . }}
  labels: {{- merge (include "labels" . | fromYaml) ($values.labels | default dict) | toYaml | nindent 4 }}
spec:
  groups: {{- (.Files.Get "alerts.yaml" | fromYaml).groups | required "alerts.yaml must be a link to deploy/prometheus/alerts.yaml, or a copy" | toYaml | nindent 4 }}
{{- end }}
