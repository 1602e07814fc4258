{{- with (.Values.recovery).args }}
{{- if $.Release.IsUpgrade }}
{{- fail "recovery.args would run again at each upgrade; render the Job with helm template, as docs/reference/install.md shows" }}
{{- end }}
{{- $name := include "name" $ }}
{{- $archive := $.Values.archive | default dict }}
{{- $args := list }}
{{- range . }}{{ $args = append $args (include "text" . | replace "$" "$$") }}{{ end }}
{{- /* The names of the pods also answer while the cluster waits for a restore. */}}
{{- $endpoints := list }}
{{- range until (min $.Values.nodes 3 | int) }}
{{- $endpoints = append $endpoints (printf "%s-%d.%s:7401" $name . (include "domain" $)) }}
{{- end }}
{{- /* Of the nodes' variables, it needs those for the store. */}}
{{- $env := dict "RINGRAFT_ENDPOINTS" (join "," $endpoints) "RINGRAFT_TIMEOUT" "60s" }}
{{- range $key, $value := $.Values.environment }}
{{- if regexMatch "(?i)^(AWS_|SSL_CERT_|(HTTPS?|NO)_PROXY$)" $key }}{{ $_ := set $env $key $value }}{{ end }}
{{- end }}
{{- if not $.Values.insecure }}{{ $_ := set $env "RINGRAFT_CERTS" "/certs" }}{{ end }}
{{- if $archive.identitySecret }}{{ $_ := set $env "RINGRAFT_IDENTITY" "/identity/key" }}{{ end }}
{{- with include "passwordSource" $ }}
{{- $_ := set $env "RINGRAFT_USER" "default" }}
{{- $_ := set $env "RINGRAFT_SECRET" (dict "valueFrom" (fromYaml .)) }}
{{- end }}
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
      {{- with $.Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      restartPolicy: Never
      {{- with $.Values.serviceAccountName }}
      serviceAccountName: {{ include "text" . | quote }}
      {{- end }}
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      {{- with $.Values.image.pullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with $.Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with $.Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: ringraft
          image: {{ include "image" $ | quote }}
          imagePullPolicy: {{ $.Values.image.pullPolicy }}
          args: {{ toJson $args }}
          env:
            {{- range $key, $value := $env }}
            {{- if kindIs "map" $value }}
            - {name: {{ $key }}, valueFrom: {{ toJson $value.valueFrom }}}
            {{- else }}
            - {name: {{ $key }}, value: {{ include "text" $value | quote }}}
            {{- end }}
            {{- end }}
          {{- with $envFrom }}
          envFrom: {{ toJson . }}
          {{- end }}
          resources: {{ $.Values.recovery.resources | default (include "resources" $ | fromYaml) | toJson }}
          securityContext: {{- include "security" $ | nindent 12 }}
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
        {{- if $.Values.users }}
        - name: certs
          secret: {secretName: {{ include "adminSecret" $ }}, defaultMode: 0440}
        {{- else if not $.Values.insecure }}
        - name: certs
          secret:
            secretName: {{ if include "certManager" $ }}{{ $name }}-0-tls{{ else }}{{ include "certs" $ }}{{ end }}
            items: [{key: ca.crt, path: ca.crt}]
        {{- end }}
        {{- with $archive.identitySecret }}
        - name: identity
          secret: {secretName: {{ include "text" . | quote }}, defaultMode: 0440}
        {{- end }}
        {{- with $.Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
{{- end }}
