{{- define "name" -}}
{{- if contains .Chart.Name .Release.Name }}{{ .Release.Name }}{{ else }}{{ .Release.Name }}-{{ .Chart.Name }}{{ end }}
{{- end }}

{{- define "selector" -}}
app.kubernetes.io/name: {{ .Chart.Name }}
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "labels" -}}
{{ include "selector" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
{{- end }}

{{- define "certs" -}}
{{ .Values.certs.secret | default (printf "%s-certs" (include "name" .)) }}
{{- end }}

{{- define "adminSecret" -}}
{{ .Values.adminSecret | default (printf "%s-admin" (include "name" .)) }}
{{- end }}

{{- /* "true" if cert-manager issues the certificates, or nothing. */}}
{{- define "certManager" -}}
{{ if (.Values.certs.certManager).enabled }}true{{ end }}
{{- end }}

{{- /* "true" if the chart makes a CA, with which each pod issues its certificate, or nothing. */}}
{{- define "generatesCerts" -}}
{{ if eq (toString .Values.certs.generate) "true" }}true{{ end }}
{{- end }}

{{- /* The name of a Secret with ca.crt. */}}
{{- define "caSecret" -}}
{{- if include "generatesCerts" . }}{{ include "name" . }}-ca-cert
{{- else if include "certManager" . }}{{ include "name" . }}-0-tls
{{- else }}{{ include "certs" . }}{{ end }}
{{- end }}

{{- /* The valueFrom of the default user's password, as YAML, or nothing. */}}
{{- define "passwordSource" -}}
{{- $secret := (.Values.password).secret }}
{{- if include "generatesPassword" . }}{{ $secret = $secret | default (printf "%s-password" (include "name" .)) }}{{ end }}
{{- with $secret -}}
secretKeyRef: {name: {{ . | quote }}, key: {{ ($.Values.password).key | default "password" | quote }}}
{{- end }}
{{- end }}

{{- /* The labels by which the NetworkPolicy knows the Jobs of hooks. */}}
{{- define "usersSelector" -}}
app.kubernetes.io/name: {{ .Chart.Name }}-users
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "recoverySelector" -}}
app.kubernetes.io/name: {{ .Chart.Name }}-recovery
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- /* The labels of a pod, from the list of the root and the chart's own labels. Selectors depend on those, so they win. */}}
{{- define "podLabels" -}}
{{- $labels := last . | fromYaml }}
{{- range $key, $value := (first .).Values.podLabels }}
{{- if not (hasKey $labels $key) }}{{ $_ := set $labels $key (include "text" $value) }}{{ end }}
{{- end }}
{{- toYaml $labels }}
{{- end }}

{{- /* The annotations of a pod, from those in the values. Without a default, kubectl remarks on the init container at each call. */}}
{{- define "podAnnotations" -}}
{{- merge (deepCopy (. | default dict)) (dict "kubectl.kubernetes.io/default-container" "ringraft") | toYaml }}
{{- end }}

{{- /* The fields that all containers share. */}}
{{- define "container" -}}
image: {{ include "image" . | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{- /* The topologySpreadConstraints of the pods. Without nodeTaintsPolicy, a tainted machine would count as an empty one. */}}
{{- define "spread" -}}
{{- $constraints := list
  (dict "topologyKey" "kubernetes.io/hostname" "whenUnsatisfiable" "DoNotSchedule")
  (dict "topologyKey" "topology.kubernetes.io/zone" "whenUnsatisfiable" "ScheduleAnyway") }}
{{- if kindIs "slice" .Values.topologySpreadConstraints }}{{ $constraints = deepCopy .Values.topologySpreadConstraints }}{{ end }}
{{- $defaults := dict "maxSkew" 1 "nodeTaintsPolicy" "Honor" "labelSelector" (dict "matchLabels" (include "selector" . | fromYaml)) }}
{{- range $constraint := $constraints }}
{{- range $field, $value := $defaults }}
{{- if not (hasKey $constraint $field) }}{{ $_ := set $constraint $field $value }}{{ end }}
{{- end }}
{{- end }}
{{- toYaml $constraints }}
{{- end }}

{{- /* The domain of the nodes: each is at POD.DOMAIN. */}}
{{- define "domain" -}}
{{ include "name" . }}-nodes.{{ .Release.Namespace }}.svc
{{- end }}

{{- /* "helm upgrade --reuse-values" leaves out the defaults of values that the last chart did not have. So templates repeat them. */}}
{{- define "clusterDomain" -}}
{{ .Values.clusterDomain | default "cluster.local" }}
{{- end }}

{{- /* A value as text. Helm reads numbers as floats, and would print 20261226 as 2.0261226e+07. */}}
{{- define "text" -}}
{{ if and (kindIs "float64" .) (eq (floor .) .) }}{{ int64 . }}{{ else if not (kindIs "invalid" .) }}{{ . }}{{ end }}
{{- end }}

{{- define "image" -}}
{{ .Values.image.repository }}:{{ include "text" .Values.image.tag | default .Chart.Version }}
{{- end }}

{{- /* The MiB of a Kubernetes quantity, such as 2Gi or 1500M. */}}
{{- define "quantityMiB" -}}
{{- $unit := regexFind "[A-Za-z]*$" (toString .) }}
{{- $bytes := get (dict "" 1 "m" 0.001 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776) $unit }}
{{- if not $bytes }}{{ fail (printf "%v is no size; write it as 512Mi or 3Gi" .) }}{{ end }}
{{- divf (mulf (trimSuffix $unit (toString .)) $bytes) 1048576 | int64 }}
{{- end }}

{{- /* The MiB of a size of Ringraft, such as 256MiB or 1g. Its units are always powers of 1024. */}}
{{- define "sizeMiB" -}}
{{- include "quantityMiB" (regexReplaceAll "([KMGT])I?$" (include "text" . | upper | trimSuffix "B") "${1}i") }}
{{- end }}

{{- /* A cache fills its memory, and Kubernetes first evicts pods that exceed their request. So that follows the limit. */}}
{{- define "resources" -}}
{{- $resources := .Values.resources | default dict | deepCopy }}
{{- if and $resources (not ($resources.requests).memory) }}
{{- $requests := set ($resources.requests | default dict) "memory" (($resources.limits).memory | default "2Gi") }}
{{- $_ := set $resources "requests" $requests }}
{{- end }}
{{- toYaml $resources }}
{{- end }}

{{- /* The name of the witness's pod, or nothing. */}}
{{- define "witness" -}}
{{ if (.Values.witness).enabled }}{{ include "name" . }}-witness-0{{ end }}
{{- end }}

{{- /* "resources" for the witness. */}}
{{- define "witnessResources" -}}
{{- $given := .Values.witness.resources | default (dict "requests" (dict "cpu" "500m")) | deepCopy }}
{{- if not (or ($given.limits).memory ($given.requests).memory) }}
{{- $_ := set $given "limits" (set ($given.limits | default dict) "memory" "256Mi") }}
{{- end }}
{{- include "resources" (dict "Values" (dict "resources" $given)) }}
{{- end }}

{{- /* The size of a volume. Kubernetes refuses an upgrade that changes it. Charts up to 1.1.0 had 10Gi. */}}
{{- define "storageSize" -}}
{{- $size := "10Gi" }}
{{- if .Release.IsInstall }}
{{- with include "memory" . | fromYaml }}{{ $size = printf "%sGi" .diskGiB }}{{ end }}
{{- end }}
{{- range dig "spec" "volumeClaimTemplates" list (include "existingNodes" . | fromJson) }}
{{- $size = .spec.resources.requests.storage }}
{{- end }}
{{- include "text" (.Values.storage.size | default $size) }}
{{- end }}

{{- /*
How a pod's memory is divided, in MiB, as YAML. It is empty without a limit and a request.
"needed" is the limit at which full groups of a fixed maxBytes fit, see docs/reference/sizing.md.
*/}}
{{- define "memory" -}}
{{- $resources := include "resources" . | fromYaml }}
{{- with get ($resources.limits | default dict) "memory" | default (get ($resources.requests | default dict) "memory") }}
{{- $limit := include "quantityMiB" . | int64 }}
{{- $group := include "sizeMiB" ($.Values.maxBytes | default "256MiB") | int64 }}
{{- $clients := ternary 512 (div $limit 8) (ge $limit 3072) }}
{{- with get ($.Values.environment | default dict) "RINGRAFT_CLIENT_MEMORY" }}
{{- if not (kindIs "map" .) }}{{ $clients = include "sizeMiB" . | int64 }}{{ end }}
{{- end }}
{{- $others := add $clients 192 }}
{{- $nodes := max $.Values.nodes 1 }}
{{- $groups := divf (mul ($.Values.groups | default 4) (min $.Values.replicas $nodes)) $nodes | ceil | int64 }}
limit: "{{ $limit }}"
clients: "{{ $clients }}"
diskGiB: "{{ divf (mul $limit 5) 1024 | ceil | int64 }}"
needed: "{{ if $.Values.maxBytes }}{{ div (mul (add (div (mul $groups $group 5) 4) $others) 8) 7 }}{{ else }}0{{ end }}"
{{- end }}
{{- end }}

{{- /* Ordinals for which the pods have a directory of certificates. There are spare ones, because a change restarts all pods. */}}
{{- define "certOrdinals" -}}
{{ mul (div (add (max .Values.nodes 1) 15) 16) 16 }}
{{- end }}

{{- /* The names of the master, with commas, if the nodes are Sentinels, or nothing. An upgrade must not change the mode that clients see. */}}
{{- define "sentinel" -}}
{{- $values := .Values.sentinel | default dict }}
{{- $enabled := $values.enabled }}
{{- if kindIs "invalid" $enabled }}
{{- $enabled = .Release.IsInstall }}
{{- range dig "spec" "ports" list (include "existingService" . | fromJson) }}
{{- if eq .name "sentinel" }}{{ $enabled = true }}{{ end }}
{{- end }}
{{- end }}
{{- $given := $values.name | default "mymaster" }}
{{- $names := list }}
{{- range ternary $given (list $given) (kindIs "slice" $given) }}{{ $names = append $names (include "text" .) }}{{ end }}
{{- if $enabled }}{{ join "," $names }}{{ end }}
{{- end }}

{{- /* The number of ports for Redis Cluster clients. Empty if the nodes have none. */}}
{{- define "redisCluster" -}}
{{- if eq (toString (.Values.redisCluster).enabled) "true" }}
{{- $count := .Values.redisCluster.ports | default 1 | int }}
{{- if gt $count 401 }}{{ fail (printf "redisCluster.ports is %d; the limit is 401, since port 7401 is in use" $count) }}{{ end }}
{{- $count }}
{{- end }}
{{- end }}

{{- /* These ports: 7000, or a range such as 7000-7015. */}}
{{- define "redisClusterPorts" -}}
{{- $count := include "redisCluster" . | int -}}
7000{{ if gt $count 1 }}-{{ add 6999 $count }}{{ end }}
{{- end }}

{{- /* The names of values that no template reads, with commas. Helm hides values.yaml from templates, so this repeats its names. */}}
{{- define "unknownValues" -}}
{{- $fields := dict
  "image" "repository tag pullPolicy pullSecrets"
  "certs" "secret certManager generate hosts"
  "scaleDown" "enabled timeoutSeconds deleteVolumes"
  "jobs" "resources environment"
  "helmTemplate" "createSecrets selectorExcludesWitness"
  "service" "type annotations loadBalancerSourceRanges"
  "prometheusRule" "enabled labels"
  "sentinel" "enabled name"
  "redisCluster" "enabled ports"
  "storage" "size className"
  "zones" "label"
  "serviceMonitor" "enabled labels endpoint" }}
{{- $others := list "global" "enabled" "nodes" "initialNodes" "replicas" "groups" "slots" "insecure" "protectedMode" "password" "redisTLS" "users" "adminSecret"
  "archive" "resources" "maxBytes" "terminationGracePeriodSeconds" "clusterDomain" "environment" "envFrom" "networkPolicy"
  "nodeSelector" "tolerations" "podAnnotations" "affinity" "priorityClassName" "extraVolumes" "extraVolumeMounts"
  "recovery" "serviceAccountName" "podLabels" "witness" "downAfter" "memoryCopies" "cache" "compress" "pruneUsers" "minReadySeconds" "topologySpreadConstraints"
  "replicaPriorities" }}
{{- $unknown := list }}
{{- range $name, $value := .Values }}
{{- if not (or (hasKey $fields $name) (has $name $others)) }}
{{- $unknown = append $unknown $name }}
{{- else if and (hasKey $fields $name) (kindIs "map" $value) }}
{{- range keys $value }}
{{- if not (has . (get $fields $name | splitList " ")) }}{{ $unknown = append $unknown (printf "%s.%s" $name .) }}{{ end }}
{{- end }}
{{- end }}
{{- end }}
{{- range $i, $user := .Values.users | default list }}
{{- $rest := omit $user "name" "may" "reads" "writes" "off" "false" "maxConnections" "maxMemory" "maxRate" "maxScriptMs" }}
{{- if and (kindIs "map" $user.password) $user.password.secret }}{{ $rest = omit $rest "password" }}{{ end }}
{{- range keys $rest }}{{ $unknown = append $unknown (printf "users[%d].%s" $i .) }}{{ end }}
{{- end }}
{{- sortAlpha $unknown | join ", " }}
{{- end }}
