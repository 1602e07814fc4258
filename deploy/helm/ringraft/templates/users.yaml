{{- /*
A Job gives "ringraft user apply" the fields that the values name. After it has succeeded, a Secret records the names of these users
and fields. So the next upgrade can reset a field that the values no longer name, and remove a user that they no longer list.
*/}}
{{- $name := include "name" . }}
{{- $hasPassword := include "passwordSource" . }}
{{- $prune := eq (toString .Values.pruneUsers) "true" }}
{{- with .Values.users }}
{{- if and $.Values.insecure (not $hasPassword) }}{{ fail "users need certificates or the value password; remove insecure" }}{{ end }}
{{- if ne (first .).may "admin" }}{{ fail "the first of users must have may: admin" }}{{ end }}
{{- end }}
{{- $record := dict }}
{{- if or .Values.users $prune }}
{{- with (include "existing" (list . "v1" "Secret" (printf "%s-applied-users" $name)) | fromJson).data }}
{{- $record = b64dec .fields | fromJson }}
{{- end }}
{{- end }}
{{- $rights := list "may" "reads" "writes" }}
{{- $resets := dict "may" "" "reads" "" "writes" "" "off" false "maxConnections" 0 "maxMemory" "0" "maxRate" 0 "maxScriptMs" 0 }}
{{- $env := include "jobEnvironment" . | fromJson }}
{{- $changes := list }}
{{- $listed := dict }}
{{- range $i, $given := .Values.users | default list }}
{{- $user := deepCopy $given }}
{{- /* YAML reads the key off as false, unless it is in quotes. */}}
{{- if and (hasKey $user "false") (not (hasKey $user "off")) }}{{ $_ := set $user "off" (get $user "false") }}{{ end }}
{{- $change := dict "name" (include "text" $user.name) }}
{{- $named := list }}
{{- range $field, $reset := $resets }}
{{- $value := index $user $field }}
{{- if not (kindIs "invalid" $value) }}
{{- $named = append $named $field }}
{{- $_ := set $change (snakecase $field) (ternary (include "text" ($value | default $reset)) $value (kindIs "string" $reset)) }}
{{- /* Without a record, a missing right may just have been taken away. */}}
{{- else if has $field (dig $change.name $rights $record) }}
{{- $_ := set $change (snakecase $field) $reset }}
{{- end }}
{{- end }}
{{- if and $change.off (eq $change.name (include "certifiedAdmin" $)) }}
{{- fail "the first of users cannot be off, because the chart logs in as that user" }}
{{- end }}
{{- with and (kindIs "map" $user.password) $user.password.secret }}
{{- $source := dict "name" (include "text" .) "key" (include "text" $user.password.key | default "password") }}
{{- $_ := set $change "password_variable" (printf "PASSWORD_%d" $i) }}
{{- $_ := set $env $change.password_variable (dict "valueFrom" (dict "secretKeyRef" $source)) }}
{{- end }}
{{- $_ := set $listed $change.name $named }}
{{- $changes = append $changes $change }}
{{- end }}
{{- range $user, $fields := $record }}
{{- $ownsPassword := and $hasPassword (eq $user "default") }}
{{- if hasKey $listed $user }}
{{- else if and $prune (not $ownsPassword) }}
{{- if not (or $.Values.users $hasPassword) }}{{ fail "pruneUsers cannot remove the last administrator; keep it in users" }}{{ end }}
{{- $changes = append $changes (dict "name" $user "remove" true) }}
{{- else }}
{{- $_ := set $listed $user $fields }}
{{- end }}
{{- end }}
{{- if and $changes (gt (int .Values.nodes) 0) }}
{{- $_ := set $env "USERS" (dict "users" $changes | toJson | replace "$" "$$") }}
{{- $_ := set $env "RINGRAFT_ENDPOINTS" (printf "%s:7401" $name) }}
{{- $script := `printf %s "$USERS" | ringraft user apply -` }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-users
  labels: {{- include "labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 20
  # Invalid values stay invalid.
  podFailurePolicy:
    rules: [{action: FailJob, onExitCodes: {operator: In, values: [2]}}]
  template:
    metadata:
      labels: {{- include "podLabels" (list . (include "usersSelector" .)) | nindent 8 }}
      annotations: {{- include "podAnnotations" dict | nindent 8 }}
    spec:
      restartPolicy: Never
      {{- include "hookPod" (list . (list "sh" "-ec" $script) $env) | nindent 6 }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-applied-users
  labels: {{- include "labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade
    helm.sh/hook-weight: "1"
data:
  fields: {{ toJson $listed | b64enc }}
{{- end }}
