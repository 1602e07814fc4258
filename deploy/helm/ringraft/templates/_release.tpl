{{- /* Choices that depend on the objects that the release already has. */}}

{{- /* "true" if Helm can see Kubernetes. Even an empty list then has fields. */}}
{{- define "connected" -}}
{{ if include "existing" (list . "v1" "Service" "") | fromJson }}true{{ end }}
{{- end }}

{{- define "existingNodes" -}}
{{ include "existing" (list . "apps/v1" "StatefulSet" (include "name" .)) }}
{{- end }}

{{- define "existingService" -}}
{{ include "existing" (list . "v1" "Service" (include "name" .)) }}
{{- end }}

{{- /* "true" if the values name a password or users. */}}
{{- define "namesLogin" -}}
{{- $environment := .Values.environment | default dict }}
{{- if or (.Values.password).secret .Values.users $environment.RINGRAFT_REQUIREPASS $environment.RINGRAFT_REQUIREPASS_FILE }}true{{ end }}
{{- end }}

{{- /* "true" if the chart makes the password. Unasked, it does so only at an install: the clients of a running release would not have it. */}}
{{- define "generatesPassword" -}}
{{- $chosen := (.Values.password).generate }}
{{- if not (kindIs "invalid" $chosen) }}
{{- if eq (toString $chosen) "true" }}true{{ end }}
{{- else if not (.Values.password).secret }}
{{- $nodes := include "existingNodes" . | fromJson }}
{{- $decided := or (include "namesLogin" .) .Values.envFrom (eq (toString .Values.protectedMode) "false") }}
{{- $generates := and .Release.IsInstall (not $nodes) (not $decided) }}
{{- range dig "spec" "template" "spec" "containers" list $nodes }}
{{- range .env }}
{{- $secret := dig "valueFrom" "secretKeyRef" "name" "" . }}
{{- if and (eq .name "RINGRAFT_REQUIREPASS") (eq $secret (printf "%s-password" (include "name" $))) }}{{ $generates = true }}{{ end }}
{{- end }}
{{- end }}
{{- if $generates }}true{{ end }}
{{- end }}
{{- end }}

{{- /* "true" if a generated Secret that Helm does not find is really missing. Otherwise a new one would replace it. */}}
{{- define "createsSecrets" -}}
{{ if or (include "connected" .) (.Values.helmTemplate).createSecrets }}true{{ end }}
{{- end }}

{{- /* "true" if the selector of the nodes' StatefulSet leaves out the witness. A selector cannot change, so an existing one stays. */}}
{{- define "nodesExcludeWitness" -}}
{{- with include "existingNodes" . | fromJson }}
{{- if (.spec.selector).matchExpressions }}true{{ end }}
{{- else }}
{{- $stated := (.Values.helmTemplate).selectorExcludesWitness }}
{{- if or $stated (and (include "connected" .) (include "witness" .)) }}true{{ end }}
{{- end }}
{{- end }}

{{- /* "true" if the clients' Service selects by role. Pods of chart 1.3 lack that label, so it waits until all are replaced. */}}
{{- define "serviceExcludesWitness" -}}
{{- if include "witness" . }}
{{- $nodes := include "existingNodes" . | fromJson }}
{{- $new := and .Release.IsInstall (not $nodes) (include "connected" .) }}
{{- $labelled := dig "spec" "template" "metadata" "labels" "ringraft/role" "" $nodes }}
{{- $replaced := eq (int ($nodes.status).updatedReplicas) (int ($nodes.spec).replicas) }}
{{- $already := dig "spec" "selector" "ringraft/role" "" (include "existingService" . | fromJson) }}
{{- if or $new $already (and $labelled $replaced) }}true{{ end }}
{{- end }}
{{- end }}

{{- /*
"true" if hooks delete the claims of removed nodes. Such a claim exists until its pod has ended. Helm 3 waits for that. Helm 4 may
not, and can then write the hook only by server-side apply, which it does not use for a release that Helm 3 has installed.
*/}}
{{- define "deletesVolumes" -}}
{{- $values := .Values.scaleDown | default dict }}
{{- $able := hasPrefix "v3." .Capabilities.HelmVersion.Version }}
{{- range ((include "existingNodes" . | fromJson).metadata).managedFields }}
{{- if and (hasPrefix "helm" .manager) (eq .operation "Apply") }}{{ $able = true }}{{ end }}
{{- end }}
{{- if and $able (ne (toString $values.enabled) "false") (ne (toString $values.deleteVolumes) "false") }}true{{ end }}
{{- end }}
