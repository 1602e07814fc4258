{{- /* Nodes leave the cluster before their pods are deleted. nodes=0 only stops the cluster, and removes no node. */}}
{{- $name := include "name" . }}
{{- $values := .Values.scaleDown | default dict }}
{{- $nodes := int .Values.nodes }}
{{- if and (gt $nodes 0) (ne (toString $values.enabled) "false") }}
{{- $pods := int ((include "existingNodes" . | fromJson).spec).replicas }}
{{- $seconds := $values.timeoutSeconds | default 240 | int }}
{{- $shrink := printf "ringraft cluster shrink %d --prefix %s- --wait %ds" $nodes $name $seconds }}
{{- $jobs := list }}
{{- if or (gt $pods $nodes) $values.enabled }}
{{- $jobs = append $jobs (dict "name" "scale-down" "hook" "pre-upgrade" "command" (splitList " " $shrink)) }}
{{- end }}
{{- if include "connected" . }}
{{- /* A rollback to this revision may come from any number of nodes. It must also work when it is the repair of a broken cluster. */}}
{{- $script := printf `%[1]s --dry-run --timeout 10s || [ $? = 2 ] || exit 0 # no majority, or no login
exec %[1]s` $shrink }}
{{- $jobs = append $jobs (dict "name" "rollback" "hook" "pre-rollback" "command" (list "sh" "-ec" $script)) }}
{{- end }}
{{- range $jobs }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-{{ .name }}
  labels: {{- include "labels" $ | nindent 4 }}
  annotations:
    helm.sh/hook: {{ .hook }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  # A pod that could not start must not remove nodes long after Helm has failed.
  activeDeadlineSeconds: {{ add $seconds 45 }}
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      # The NetworkPolicy is still that of the last revision, and already admits these labels.
      labels: {{- include "podLabels" (list $ (include "usersSelector" $)) | nindent 8 }}
      annotations: {{- include "podAnnotations" dict | nindent 8 }}
    spec:
      restartPolicy: Never
      {{- include "hookPod" (list $ .command (include "jobEnvironment" $ | fromJson)) | nindent 6 }}
{{- end }}
{{- if include "deletesVolumes" . }}
{{- range untilStep $nodes $pods 1 }}
{{- $claim := printf "data-%s-%d" $name . }}
{{- with include "existing" (list $ "v1" "PersistentVolumeClaim" $claim) | fromJson }}
---
# The volume of a removed node would keep a later pod from joining. Helm deletes its claim to make room for this hook, and
# then deletes the hook. A retention policy of the StatefulSet would also delete the volumes of nodes that were not drained.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $claim }}
  annotations:
    helm.sh/hook: post-upgrade
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded,hook-failed
# The old claim may still exist, so the hook must not differ from it.
spec: {{ toJson .spec }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
