{{- $name := include "name" . }}
{{- $values := .Values.service | default dict }}
# Clients connect here, to any node that is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "labels" . | nindent 4 }}
  {{- with $values.annotations }}
  annotations:
    {{- range $key, $value := . }}
    {{ $key | quote }}: {{ include "text" $value | quote }}
    {{- end }}
  {{- end }}
spec:
  {{- with $values.type }}
  type: {{ . }}
  {{- end }}
  {{- with $values.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  selector: {{- include "selector" . | nindent 4 }}
    {{- if include "serviceExcludesWitness" . }}
    ringraft/role: data
    {{- end }}
  ports:
    - {name: native, port: 7401, targetPort: native}
    - {name: redis, port: 6379, targetPort: redis}
    {{- if include "sentinel" . }}
    - {name: sentinel, port: 26379, targetPort: sentinel}
    {{- end }}
    {{- if include "redisCluster" . }}
    {{- /* Only the seed. Clients reach the ports of a range by the names of the nodes. */}}
    - {name: redis-cluster, port: 7000, targetPort: redis-cluster}
    {{- end }}
    - {name: http, port: 7431, targetPort: http}
---
# The names of the nodes. They find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  labels:
    {{- include "labels" . | nindent 4 }}
    app.kubernetes.io/component: nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "selector" . | nindent 4 }}
  ports:
    - {name: native, port: 7401, targetPort: native}
    - {name: peer, port: 7411, targetPort: peer}
    - {name: admin, port: 7441, targetPort: admin}
