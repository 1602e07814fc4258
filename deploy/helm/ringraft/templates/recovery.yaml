{{- with (.Values.recovery).args }}
{{- if $.Release.IsUpgrade }}
{{- fail "recovery.args would run again at each upgrade; render the Job with helm template, as docs/reference/kubernetes.md shows" }}
{{- end }}
{{- $name := include "name" $ }}
{{- $archive := $.Values.archive | default dict }}
{{- $args := list }}
{{- range . }}{{ $args = append $args (include "text" . | replace "$" "$$") }}{{ end }}
{{- /* Of the nodes' variables, it needs those for the store. */}}
{{- $env := dict }}
{{- range $key, $value := $.Values.environment }}
{{- if regexMatch "(?i)^(AWS_|SSL_CERT_|(HTTPS?|NO)_PROXY$)" $key }}{{ $_ := set $env $key $value }}{{ end }}
{{- end }}
{{- range $key, $value := include "jobEnvironment" $ | fromJson }}{{ $_ := set $env $key $value }}{{ end }}
{{- if $archive.identitySecret }}{{ $_ := set $env "RINGRAFT_IDENTITY" "/identity/key" }}{{ end }}
{{- $envFrom := $.Values.envFrom | default list }}
{{- with $archive.secret }}{{ $envFrom = append $envFrom (dict "secretRef" (dict "name" (include "text" .))) }}{{ end }}
# Runs one command, once. It has a generated name, so only "kubectl create" takes it.
apiVersion: batch/v1
kind: Job
metadata:
  generateName: {{ $name }}-recovery-
  labels: {{- include "recoverySelector" $ | nindent 4 }}
spec:
  backoffLimit: 0
  ttlSecondsAfterFinished: 604800
  template:
    metadata:
      labels: {{- include "podLabels" (list $ (include "recoverySelector" $)) | nindent 8 }}
      annotations: {{- include "podAnnotations" $.Values.podAnnotations | nindent 8 }}
    spec:
      restartPolicy: Never
      {{- with $.Values.serviceAccountName }}
      serviceAccountName: {{ include "text" . | quote }}
      {{- end }}
      {{- include "jobPod" $ | nindent 6 }}
      containers:
        - name: ringraft
          {{- include "container" $ | nindent 10 }}
          args: {{ toJson $args }}
          env: {{- include "env" $env | trim | nindent 12 }}
          {{- with $envFrom }}
          envFrom: {{ toJson . }}
          {{- end }}
          resources: {{ $.Values.recovery.resources | default (include "resources" $ | fromYaml) | toJson }}
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
            {{- if not $.Values.insecure }}
            - {name: certs, mountPath: /certs, readOnly: true}
            {{- end }}
            {{- if $archive.identitySecret }}
            - {name: identity, mountPath: /identity, readOnly: true}
            {{- end }}
            {{- with $.Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - {name: tmp, emptyDir: {}}
        {{- if not $.Values.insecure }}
        {{- include "jobCertVolumes" $ | nindent 8 }}
        {{- end }}
        {{- with $archive.identitySecret }}
        - name: identity
          secret: {secretName: {{ include "text" . | quote }}, defaultMode: 0440}
        {{- end }}
        {{- with $.Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
{{- end }}
