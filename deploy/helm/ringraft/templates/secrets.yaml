{{- /* A generated Secret is a hook that is rendered only while it is missing. So no upgrade, rollback or uninstall touches it. */}}
{{- $name := include "name" . }}
{{- if include "generatesCerts" . }}
{{- if or .Values.insecure .Values.certs.secret .Values.adminSecret (include "certManager" .) }}
{{- fail "certs.generate replaces insecure, certs.secret, adminSecret and certs.certManager; remove them" }}
{{- end }}
{{- end }}
{{- $creates := include "createsSecrets" . }}
{{- if and (not $creates) (or (include "generatesCerts" .) (include "generatesPassword" .)) }}
# The generated Secrets are left out, because Helm cannot see whether they exist. The pods wait for them.
# For a new release, render this file once with helmTemplate.createSecrets=true, and pass it to "kubectl create".
{{- end }}
{{- if and $creates (include "generatesCerts" .) }}
{{- $files := (include "existing" (list . "v1" "Secret" (printf "%s-ca-key" $name)) | fromJson).data }}
{{- if not $files }}
{{- if ((include "existingNodes" . | fromJson).status).readyReplicas }}
{{- fail (printf "the running nodes would not trust a new CA; put their ca.crt and ca.key into the Secret %s-ca-key, or stop them first with nodes=0" $name) }}
{{- end }}
{{- $ca := genCAWithKey "Ringraft CA" 3650 (genPrivateKey "ecdsa") }}
{{- $files = dict "ca.crt" (b64enc $ca.Cert) "ca.key" (b64enc $ca.Key) }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-ca-key
  labels: {{- include "labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
    helm.sh/hook-weight: "-1"
data: {{- toYaml $files | nindent 2 }}
{{- end }}
{{- if not (and (get $files "ca.crt") (get $files "ca.key")) }}
{{- fail (printf "the Secret %s-ca-key needs ca.crt and ca.key" $name) }}
{{- end }}
---
# For clients. It has no private key.
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "caSecret" . }}
  labels: {{- include "labels" . | nindent 4 }}
data:
  ca.crt: {{ get $files "ca.crt" }}
{{- end }}
{{- if and $creates (include "generatesPassword" .) }}
{{- $source := (include "passwordSource" . | fromYaml).secretKeyRef }}
{{- if not (include "existing" (list . "v1" "Secret" $source.name) | fromJson) }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $source.name | quote }}
  labels: {{- include "labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
    helm.sh/hook-weight: "-1"
data: {{- dict "username" (b64enc "default") $source.key (randAlphaNum 32 | b64enc) | toYaml | nindent 2 }}
{{- end }}
{{- end }}
