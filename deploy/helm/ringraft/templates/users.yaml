{{- if .Values.users }}
{{- if .Values.insecure }}{{ fail "users need certificates; remove insecure" }}{{ end }}
{{- if ne (first .Values.users).may "admin" }}{{ fail "the first of users must have may: admin" }}{{ end }}
# Adds the users and sets their rights, one after the other. It may run again.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "name" . }}-users
  labels: {{- include "labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 20
  template:
    metadata:
      labels: {{- include "podLabels" (list . (include "usersSelector" .)) | nindent 8 }}
    spec:
      restartPolicy: OnFailure
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- /* A cluster with a password has its administrator from the start. */}}
      {{- $env := list }}
      {{- with include "passwordSource" . }}
      {{- $env = list (dict "name" "RINGRAFT_USER" "value" "default") (dict "name" "RINGRAFT_SECRET" "valueFrom" (fromYaml .)) }}
      {{- end }}
      {{- $steps := list }}
      {{- range $i, $user := .Values.users }}
      {{- $args := list "user" "set" (include "text" $user.name) "--create" "--endpoints" (printf "%s:7401" (include "name" $)) "--certs" "/certs" "--timeout" "60s" }}
      {{- range $flag := list "may" "reads" "writes" }}
      {{- with get $user $flag }}{{ $args = concat $args (list (printf "--%s" $flag) (include "text" .)) }}{{ end }}
      {{- end }}
      {{- $steps = append $steps (dict
        "name" (printf "user-%d" $i) "args" $args "env" $env
        "image" (include "image" $) "imagePullPolicy" $.Values.image.pullPolicy
        "securityContext" (include "security" $ | fromYaml)
        "volumeMounts" (list (dict "name" "certs" "mountPath" "/certs" "readOnly" true))) }}
      {{- end }}
      {{- with initial $steps }}
      initContainers: {{- toYaml . | nindent 8 }}
      {{- end }}
      containers: {{- toYaml (list (last $steps)) | nindent 8 }}
      volumes:
        - name: certs
          secret: {secretName: {{ include "adminSecret" . }}, defaultMode: 0440}
{{- end }}
