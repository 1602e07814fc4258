{{- $name := include "name" . }}
{{- $domain := include "domain" . }}
{{- $service := printf "%s.%s.svc" $name .Release.Namespace }}
{{- $pod := printf "$(RINGRAFT_ID).%s" $domain }}
{{- $dns := include "clusterDomain" . }}
{{- $hosts := list $name (printf "%s.%s" $name .Release.Namespace) $service (printf "%s.%s" $service $dns) (printf "%s.%s" $pod $dns) }}
{{- range .Values.certs.hosts }}{{ $hosts = append $hosts . }}{{ end }}
{{- $generated := include "generatesCerts" . }}
{{- $admin := include "certifiedAdmin" . }}
{{- $scheme := ternary "HTTP" "HTTPS" .Values.insecure }}
{{- $initial := int .Values.initialNodes }}
{{- if and .Release.IsInstall (lt (int .Values.nodes) $initial) }}
{{- fail (printf "nodes is %v; a new cluster needs all of its initialNodes, %v" .Values.nodes $initial) }}
{{- end }}
{{- $archive := .Values.archive | default dict }}
{{- if and $archive.location (ne $archive.location "none") (not (hasPrefix "s3://" $archive.location)) }}
{{- fail "archive.location must begin with s3://, because the pods share no directory" }}
{{- end }}
{{- if and $archive.restore (eq ($archive.location | default "none") "none") }}
{{- fail "archive.restore needs archive.location" }}
{{- end }}
{{- $choosesMode := not (kindIs "invalid" .Values.protectedMode) }}
{{- if not (or (include "namesLogin" .) (include "passwordSource" .) $choosesMode) }}
{{- fail "the values name no password, and other machines need one: give it to the clients, and set password.generate=true or password.secret. Or set protectedMode=false to let everybody in, or protectedMode=true if the cluster gets its users in another way" }}
{{- end }}
{{- /* A sync looks like an install. If it is an upgrade, the first new pod waits for the Secret, and the others must serve without it. */}}
{{- $guessesInstall := and (include "generatesPassword" .) (kindIs "invalid" (.Values.password).generate) (not (include "createsSecrets" .)) }}
{{- $sparesNoPod := or (has (int .Values.nodes) (list 1 2)) (has (int .Values.replicas) (list 1 2)) (include "witness" .) }}
{{- if and $guessesInstall $sparesNoPod (not (.Values.recovery).args) }}
{{- fail "the values name no password, and helm template cannot see whether the release is new: set password.generate=true or password.secret, or protectedMode=false to let everybody in" }}
{{- end }}
{{- $identity := and $archive.restore $archive.identitySecret }}
{{- $redisTLS := .Values.redisTLS | default dict }}
{{- $plainRedis := eq (toString $redisTLS.enabled) "false" }}
{{- $mayHavePassword := or (include "passwordSource" .) (.Values.environment).RINGRAFT_REQUIREPASS (.Values.environment).RINGRAFT_REQUIREPASS_FILE .Values.envFrom }}
{{- if and (or $plainRedis $redisTLS.secret) (not .Values.insecure) (not $mayHavePassword) }}
{{- fail "redisTLS opens the Redis port to clients without the cluster's certificates; set password.secret or password.generate" }}
{{- end }}
{{- if and $plainRedis (or $redisTLS.secret $redisTLS.minVersion) }}
{{- fail "redisTLS.enabled is false; remove its secret and minVersion" }}
{{- end }}
{{- if and (or $redisTLS.enabled $redisTLS.minVersion) .Values.insecure (not $redisTLS.secret) }}
{{- fail "redisTLS needs a certificate; set its secret, or remove insecure" }}
{{- end }}
{{- $envFrom := .Values.envFrom | default list }}
{{- if and $archive.location $archive.secret }}
{{- $envFrom = append $envFrom (dict "secretRef" (dict "name" (include "text" $archive.secret))) }}
{{- end }}
{{- $grace := .Values.terminationGracePeriodSeconds | default 86400 | int64 }}
{{- /* The rest of the grace period is for --stop-delay, the handover and the archive. */}}
{{- $stopWait := max (sub $grace 30) (div $grace 2) }}
{{- $lacksStopWait := regexMatch `^v?1\.[0-5](\D|$)` (include "text" .Values.image.tag) }}
{{- $init := list }}
{{- $join := list }}
{{- /* A new cluster forms only after all addresses in --join have answered, so these pods must exist. */}}
{{- $joinable := ternary (min (int .Values.nodes) 3) 3 (gt $initial 0) }}
{{- range until (max $initial $joinable | int) }}
{{- $join = append $join (printf "%s-%d.%s:7411" $name . $domain) }}
{{- if lt . $initial }}
{{- $init = append $init (printf "%s-%d=%s-%d.%s:7411" $name . $name . $domain) }}
{{- end }}
{{- end }}
{{- $sets := list $name }}
{{- with include "witness" . }}
{{- if and $.Release.IsInstall (lt (int $.Values.nodes) 2) }}{{ fail "a witness needs two nodes beside it; set nodes: 2" }}{{ end }}
{{- if lt (int $.Values.replicas) 3 }}{{ fail "a witness needs replicas: 3 or more" }}{{ end }}
{{- $sets = append $sets (printf "%s-witness" $name) }}
{{- $join = append $join (printf "%s.%s:7411" . $domain) }}
{{- if eq $initial 2 }}{{ $init = append $init (printf "%s=%s.%s:7411" . . $domain) }}{{ end }}
{{- end }}
{{- /* The witness has the labels of the nodes, so the budget for disruptions, the spread and the policy cover it too. */}}
{{- range $set := $sets }}
{{- $witness := ne $set $name }}
{{- $own := ternary $.Values.witness dict $witness }}
{{- $resources := include (ternary "witnessResources" "resources" $witness) $ }}
{{- $identity := and (not $witness) $identity }}
{{- with $ }}
{{- if $witness }}
---
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $set }}
  labels: {{- include "labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ if $witness }}{{ ternary 0 1 (eq (include "text" .Values.nodes) "0") }}{{ else }}{{ .Values.nodes }}{{ end }}
  selector:
    matchLabels: {{- include "selector" . | nindent 6 }}
      {{- if $witness }}
      app.kubernetes.io/component: witness
      {{- else if include "nodesExcludeWitness" . }}
    matchExpressions: [{key: app.kubernetes.io/component, operator: NotIn, values: [witness]}]
      {{- end }}
  # A cluster forms only when all of its first nodes run.
  podManagementPolicy: Parallel
  # An upgrade goes on to the next node when the last one has caught up.
  # With a partition, a broken pod that is deleted meanwhile comes back in the new version.
  updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 0}}
  minReadySeconds: {{ include "text" .Values.minReadySeconds | default 35 | int }}
  template:
    metadata:
      {{- $labels := printf "%s\nringraft/role: %s" (include "labels" .) (ternary "witness" "data" $witness) }}
      {{- if $witness }}{{ $labels = printf "%s\napp.kubernetes.io/component: witness" $labels }}{{ end }}
      labels: {{- include "podLabels" (list . $labels) | nindent 8 }}
      annotations: {{- include "podAnnotations" .Values.podAnnotations | nindent 8 }}
    spec:
      {{- with .Values.serviceAccountName }}
      serviceAccountName: {{ include "text" . | quote }}
      {{- end }}
      automountServiceAccountToken: false
      enableServiceLinks: false
      # It includes RINGRAFT_STOP_WAIT. With the policy Parallel, an upgrade deletes a pod even if one with a lower number is down.
      terminationGracePeriodSeconds: {{ $grace }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with $own.nodeSelector | default .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with $own.tolerations | default .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with $own.affinity | default .Values.affinity }}
      affinity: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . | quote }}
      {{- end }}
      topologySpreadConstraints: {{- include "spread" . | nindent 8 }}
      {{- if $generated }}
      # Only this container sees the CA's key. Kubernetes may run it again in the same pod.
      initContainers:
        - name: certificate
          {{- include "container" . | nindent 10 }}
          command:
            - sh
            - -ec
            - |
              rm -rf /certs/*
              ringraft cert node $(RINGRAFT_ID) {{ $pod }}{{ range $hosts }} {{ squote . }}{{ end }} --dir /ca-key --days 3650 --out /certs/$(RINGRAFT_ID)
              {{- with $admin }}
              ringraft cert user {{ include "shellWord" . }} --dir /ca-key --days 3650 --out /certs/admin
              {{- end }}
          env:
            - name: RINGRAFT_ID
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
          resources: {{- $resources | nindent 12 }}
          volumeMounts:
            - {name: ca-key, mountPath: /ca-key, readOnly: true}
            - {name: node-certs, mountPath: /certs}
      {{- end }}
      containers:
        - name: ringraft
          {{- include "container" . | nindent 10 }}
          env:
            - name: RINGRAFT_ID
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            {{- $env := dict
              "RINGRAFT_ZONE" (dict "valueFrom" (dict "fieldRef" (dict "fieldPath" (printf "metadata.labels['%s']" (include "text" .Values.zones.label)))))
              "RINGRAFT_MACHINE" (dict "valueFrom" (dict "fieldRef" (dict "fieldPath" "spec.nodeName")))
              "RINGRAFT_DATA" "/data/node"
              "RINGRAFT_NATIVE" "0.0.0.0:7401"
              "RINGRAFT_PEER" "0.0.0.0:7411"
              "RINGRAFT_RESP" "0.0.0.0:6379"
              "RINGRAFT_HTTP" "0.0.0.0:7431"
              "RINGRAFT_ADMIN" "0.0.0.0:7441"
              "RINGRAFT_ADVERTISE_NATIVE" (printf "%s:7401" $pod)
              "RINGRAFT_ADVERTISE_PEER" (printf "%s:7411" $pod)
              "RINGRAFT_HTTP_HOSTS" (join "," $hosts)
              "RINGRAFT_STOP_DELAY" "5s"
              "RINGRAFT_STOP_WAIT" (printf "%ds" $stopWait)
              "RINGRAFT_IDLE_IF_REMOVED" "true"
              "RINGRAFT_JOIN" (join "," $join)
              "RINGRAFT_REPLICAS" .Values.replicas }}
            {{- if or .Values.groups .Values.maxBytes }}
            {{- $_ := set $env "RINGRAFT_GROUPS" (.Values.groups | default 4) }}
            {{- end }}
            {{- with include "memory" . | fromYaml }}
            {{- $_ := set $env "RINGRAFT_MEMORY" (printf "%sMiB" .limit) }}
            {{- $_ := set $env "RINGRAFT_CLIENT_MEMORY" (printf "%sMiB" .clients) }}
            {{- end }}
            {{- with include "sentinel" . }}
            {{- $_ := set $env "RINGRAFT_SENTINEL" "0.0.0.0:26379" }}
            {{- $_ := set $env "RINGRAFT_SENTINEL_NAME" . }}
            {{- end }}
            {{- if include "redisCluster" . }}
            {{- $_ := set $env "RINGRAFT_RESP_CLUSTER" (printf "0.0.0.0:%s" (include "redisClusterPorts" .)) }}
            {{- end }}
            {{- with .Values.memoryCopies }}{{ $_ := set $env "RINGRAFT_MEMORY_COPIES" . }}{{ end }}
            {{- if .Values.cache }}{{ $_ := set $env "RINGRAFT_CACHE" "true" }}{{ end }}
            {{- if .Values.compress }}{{ $_ := set $env "RINGRAFT_COMPRESS" "true" }}{{ end }}
            {{- with .Values.downAfter }}{{ $_ := set $env "RINGRAFT_DOWN_AFTER" . }}{{ end }}
            {{- $priorities := list }}
            {{- range $name, $priority := .Values.replicaPriorities }}{{ $priorities = append $priorities (printf "%s=%d" $name (int64 $priority)) }}{{ end }}
            {{- with $priorities }}{{ $_ := set $env "RINGRAFT_REPLICA_PRIORITY" (join "," .) }}{{ end }}
            {{- if $choosesMode }}{{ $_ := set $env "RINGRAFT_PROTECTED_MODE" (ternary "yes" "no" (eq (toString .Values.protectedMode) "true")) }}{{ end }}
            {{- with .Values.slots }}{{ $_ := set $env "RINGRAFT_SLOTS" . }}{{ end }}
            {{- if $archive.location }}
            {{- $_ := set $env "RINGRAFT_ARCHIVE" $archive.location }}
            {{- with $archive.keep }}{{ $_ := set $env "RINGRAFT_ARCHIVE_KEEP" . }}{{ end }}
            {{- with $archive.maxBytes }}{{ $_ := set $env "RINGRAFT_ARCHIVE_MAX_BYTES" . }}{{ end }}
            {{- with $archive.recipient }}{{ $_ := set $env "RINGRAFT_ARCHIVE_RECIPIENT" (join "," .) }}{{ end }}
            {{- if $archive.restore }}{{ $_ := set $env "RINGRAFT_ARCHIVE_RESTORE" "true" }}{{ end }}
            {{- if $identity }}{{ $_ := set $env "RINGRAFT_ARCHIVE_IDENTITY" "/identity/key" }}{{ end }}
            {{- end }}
            {{- if $init }}
            {{- $_ := set $env "RINGRAFT_INIT" (join "," $init) }}
            {{- end }}
            {{- $_ := set $env (ternary "RINGRAFT_INSECURE" "RINGRAFT_CERTS" .Values.insecure) (ternary "true" "/certs/$(RINGRAFT_ID)" .Values.insecure) }}
            {{- with include "passwordSource" . }}
            {{- $_ := set $env "RINGRAFT_REQUIREPASS" (dict "valueFrom" (fromYaml .)) }}
            {{- end }}
            {{- /* The node ignores the login. It is for "kubectl exec". */}}
            {{- $env = merge $env (include "login" . | fromJson) }}
            {{- if $plainRedis }}{{ $_ := set $env "RINGRAFT_RESP_TLS" "off" }}{{ end }}
            {{- with $redisTLS.minVersion }}{{ $_ := set $env "RINGRAFT_RESP_MIN_TLS" . }}{{ end }}
            {{- if $redisTLS.secret }}
            {{- $_ := set $env "RINGRAFT_RESP_CERT" "/redis-tls/tls.crt" }}
            {{- $_ := set $env "RINGRAFT_RESP_KEY" "/redis-tls/tls.key" }}
            {{- end }}
            {{- range $key, $value := .Values.environment }}{{ $_ := set $env $key $value }}{{ end }}
            {{- if $witness }}
            {{- $env = omit $env "RINGRAFT_CLIENT_MEMORY" "RINGRAFT_MAXMEMORY" "GOMEMLIMIT" "RINGRAFT_ARCHIVE_RESTORE" "RINGRAFT_ARCHIVE_IDENTITY" }}
            {{- $limits := $resources | fromYaml }}
            {{- $_ := set $env "RINGRAFT_MEMORY" (printf "%sMiB" (include "quantityMiB" (($limits.limits).memory | default $limits.requests.memory))) }}
            {{- $_ := set $env "RINGRAFT_WITNESS" "true" }}
            {{- range $key, $value := $own.environment }}{{ $_ := set $env $key $value }}{{ end }}
            {{- end }}
            {{- $args := list "server" }}
            {{- if and $admin (eq (toString $env.RINGRAFT_CERTS) "/certs/$(RINGRAFT_ID)") }}
            {{- /* The node gets its certificate by a flag, which leaves the variable to "kubectl exec". */}}
            {{- $args = list "server" "--certs" $env.RINGRAFT_CERTS }}
            {{- $_ := set $env "RINGRAFT_CERTS" "/certs/admin" }}
            {{- end }}
            {{- /* These come first, so that other variables can refer to them. */}}
            {{- $location := pick $env "RINGRAFT_MACHINE" }}
            {{- if kindIs "map" $env.RINGRAFT_ZONE }}{{ $location = pick $env "RINGRAFT_MACHINE" "RINGRAFT_ZONE" }}{{ end }}
            {{- range keys $location }}{{ $_ := unset $env . }}{{ end }}
            {{- include "env" $location | trim | nindent 12 }}
            {{- include "env" $env | trim | nindent 12 }}
          args: {{ toJson $args }}
          {{- with $envFrom }}
          envFrom: {{ toJson . }}
          {{- end }}
          {{- /* A Service that still selects the witness sends it clients only for the ports that it names. */}}
          ports:
            {{- if not $witness }}
            - {name: native, containerPort: 7401}
            {{- end }}
            - {name: peer, containerPort: 7411}
            {{- if not $witness }}
            - {name: redis, containerPort: 6379}
            {{- end }}
            {{- if include "sentinel" . }}
            - {name: sentinel, containerPort: 26379}
            {{- end }}
            {{- if not $witness }}
            {{- range until (include "redisCluster" . | int) }}
            - {name: {{ if . }}cluster-{{ add 7000 . }}{{ else }}redis-cluster{{ end }}, containerPort: {{ add 7000 . }}}
            {{- end }}
            - {name: http, containerPort: 7431}
            {{- end }}
            - {name: admin, containerPort: 7441}
          readinessProbe:
            httpGet: {path: /readyz, port: admin, scheme: {{ $scheme }}}
            periodSeconds: 2
            timeoutSeconds: 2
          livenessProbe:
            httpGet: {path: /healthz, port: admin, scheme: {{ $scheme }}}
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
            # A node that hangs would ignore SIGTERM too.
            terminationGracePeriodSeconds: 60
          {{- if $lacksStopWait }}
          # The program in this image has no --stop-wait.
          lifecycle:
            preStop:
              httpGet: {path: "/readyz?stop=wait", port: admin, scheme: {{ $scheme }}}
          {{- end }}
          resources: {{- $resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
            {{- if not .Values.insecure }}
            # Kubernetes updates the files of a secret only if the whole volume is mounted.
            - {name: node-certs, mountPath: /certs, readOnly: true}
            {{- end }}
            {{- if $redisTLS.secret }}
            - {name: redis-tls, mountPath: /redis-tls, readOnly: true}
            {{- end }}
            {{- if $identity }}
            - {name: identity, mountPath: /identity, readOnly: true}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        {{- if $generated }}
        - {name: node-certs, emptyDir: {medium: Memory}}
        - {name: ca-key, secret: {secretName: {{ $name }}-ca-key, defaultMode: 0440}}
        {{- else if not .Values.insecure }}
        {{- $ordinals := until (ternary 1 (include "certOrdinals" . | int) $witness) }}
        - name: node-certs
          projected:
            defaultMode: 0440
            sources:
              {{- if include "certManager" . }}
              {{- range $ordinal := $ordinals }}
              - secret:
                  name: {{ $set }}-{{ $ordinal }}-tls
                  optional: true # the spare ordinals have none
                  items:
                    {{- range list "ca.crt" "tls.crt" "tls.key" }}
                    - {key: {{ . }}, path: {{ $set }}-{{ $ordinal }}/{{ . }}}
                    {{- end }}
              {{- end }}
              {{- else }}
              - secret:
                  name: {{ include "certs" . }}
                  items:
                    {{- range $ordinals }}
                    - {key: ca.crt, path: {{ $set }}-{{ . }}/ca.crt}
                    {{- end }}
              - secret:
                  name: {{ include "certs" . }}
                  optional: true # it has no keys for the spare ordinals
                  items:
                    {{- range $ordinals }}
                    - {key: {{ $set }}-{{ . }}.crt, path: {{ $set }}-{{ . }}/tls.crt}
                    - {key: {{ $set }}-{{ . }}.key, path: {{ $set }}-{{ . }}/tls.key}
                    {{- end }}
              {{- end }}
              {{- if $admin }}
              - secret:
                  name: {{ include "adminSecret" . }}
                  optional: true # the node runs without it
                  items:
                    {{- range list "ca.crt" "tls.crt" "tls.key" }}
                    - {key: {{ . }}, path: admin/{{ . }}}
                    {{- end }}
              {{- end }}
        {{- end }}
        - {name: tmp, emptyDir: {}}
        {{- with $redisTLS.secret }}
        - name: redis-tls
          secret: {secretName: {{ . | quote }}, defaultMode: 0440}
        {{- end }}
        {{- with $identity }}
        - name: identity
          secret: {secretName: {{ include "text" . | quote }}, defaultMode: 0440, optional: true} # it is only needed for a rebuild
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . }}
        {{- end }}
        resources: {requests: {storage: {{ include "storageSize" . }}}}
{{- end }}
{{- end }}
