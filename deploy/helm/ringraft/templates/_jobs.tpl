{{- /* The parts that the chart's Jobs share, and the login of commands in Jobs and in the nodes' pods. */}}

{{- /* The env of a container, from a map of texts and valueFroms. */}}
{{- define "env" -}}
{{- range $key, $value := . }}
{{- if kindIs "map" $value }}
- {name: {{ $key }}, valueFrom: {{ toJson $value.valueFrom }}}
{{- else }}
- {name: {{ $key }}, value: {{ include "text" $value | quote }}}
{{- end }}
{{- end }}
{{- end }}

{{- /* A value as one word of a shell script in a container's command, where Kubernetes reads $$ as $. */}}
{{- define "shellWord" -}}
'{{ include "text" . | replace "'" "'\\''" | replace "$" "$$" }}'
{{- end }}

{{- /* The user with whose certificate commands log in, or nothing. A cluster with a password has its administrator from the start. */}}
{{- define "certifiedAdmin" -}}
{{ if and .Values.users (not (include "passwordSource" .)) }}{{ include "text" (first .Values.users).name }}{{ end }}
{{- end }}

{{- /* The variables with which commands log in by password, as JSON. */}}
{{- define "login" -}}
{{- $password := get (.Values.environment | default dict) "RINGRAFT_REQUIREPASS" }}
{{- with include "passwordSource" . }}{{ $password = $password | default (dict "valueFrom" (fromYaml .)) }}{{ end }}
{{- if and $password (not (include "certifiedAdmin" .)) }}
{{- dict "RINGRAFT_USER" "default" "RINGRAFT_SECRET" $password | toJson }}
{{- else }}{}{{ end }}
{{- end }}

{{- /* The variables with which a Job reaches the cluster, as JSON. The names of the pods also answer while they are not ready. */}}
{{- define "jobEnvironment" -}}
{{- $endpoints := list }}
{{- range until (min .Values.nodes 3 | int) }}
{{- $endpoints = append $endpoints (printf "%s-%d.%s:7401" (include "name" $) . (include "domain" $)) }}
{{- end }}
{{- $env := include "login" . | fromJson | merge (dict "RINGRAFT_ENDPOINTS" (join "," $endpoints) "RINGRAFT_TIMEOUT" "60s") }}
{{- if not .Values.insecure }}{{ $_ := set $env "RINGRAFT_CERTS" "/certs" }}{{ end }}
{{- range $key, $value := (.Values.jobs).environment }}{{ $_ := set $env $key $value }}{{ end }}
{{- toJson $env }}
{{- end }}

{{- define "jobResources" -}}
{{- $default := dict "requests" (dict "cpu" "100m" "memory" "128Mi") "limits" (dict "cpu" "1" "memory" "128Mi") }}
{{- (.Values.jobs).resources | default $default | toJson }}
{{- end }}

{{- /* The fields of a Job's pod, except restartPolicy, containers and volumes. */}}
{{- define "jobPod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  seccompProfile: {type: RuntimeDefault}
{{- with .Values.image.pullSecrets }}
imagePullSecrets: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- if and (include "generatesCerts" .) (include "certifiedAdmin" .) }}
initContainers:
  - name: certificate
    {{- include "container" . | nindent 4 }}
    command:
      - sh
      - -ec
      - |
        rm -f /certs/*
        ringraft cert user {{ include "shellWord" (include "certifiedAdmin" .) }} --dir /ca-key --days 7 --out /certs
    resources: {{ include "jobResources" . }}
    volumeMounts:
      - {name: ca-key, mountPath: /ca-key, readOnly: true}
      - {name: certs, mountPath: /certs}
{{- end }}
{{- end }}

{{- /* The volumes for /certs in a Job. */}}
{{- define "jobCertVolumes" -}}
{{- if not (include "certifiedAdmin" .) -}}
- name: certs
  secret:
    secretName: {{ include "caSecret" . }}
    items: [{key: ca.crt, path: ca.crt}]
{{- else if include "generatesCerts" . -}}
- {name: certs, emptyDir: {medium: Memory}}
- {name: ca-key, secret: {secretName: {{ include "name" . }}-ca-key, defaultMode: 0440}}
{{- else -}}
- {name: certs, secret: {secretName: {{ include "adminSecret" . }}, defaultMode: 0440}}
{{- end }}
{{- end }}

{{- /* The spec of a hook's pod except restartPolicy, from the list of the root, the container's command, and its variables. */}}
{{- define "hookPod" -}}
{{- $root := first . }}
{{- include "jobPod" $root }}
containers:
  - command: {{- toYaml (index . 1) | nindent 6 }}
    name: ringraft
    {{- include "container" $root | nindent 4 }}
    env: {{- include "env" (last .) | trim | nindent 6 }}
    resources: {{ include "jobResources" $root }}
{{- if not $root.Values.insecure }}
    volumeMounts: [{name: certs, mountPath: /certs, readOnly: true}]
volumes: {{- include "jobCertVolumes" $root | nindent 2 }}
{{- end }}
{{- end }}
