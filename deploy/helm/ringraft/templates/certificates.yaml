{{- if include "certManager" . }}
{{- if or .Values.insecure .Values.certs.secret }}{{ fail "certs.certManager replaces insecure and certs.secret; remove them" }}{{ end }}
{{- $name := include "name" . }}
{{- $service := printf "%s.%s.svc" $name .Release.Namespace }}
{{- $issuer := .Values.certs.certManager.issuerRef }}
{{- if not $issuer }}
{{- $issuer = dict "name" (printf "%s-ca" $name) "kind" "Issuer" }}
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $name }}-self-signed
  labels: {{- include "labels" . | nindent 4 }}
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-ca
  labels: {{- include "labels" . | nindent 4 }}
spec:
  isCA: true
  commonName: Ringraft CA
  secretName: {{ $name }}-ca
  duration: 87600h
  # With the same key, nodes trust each other during a renewal.
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Never}
  issuerRef: {name: {{ $name }}-self-signed, kind: Issuer}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $name }}-ca
  labels: {{- include "labels" . | nindent 4 }}
spec:
  ca: {secretName: {{ $name }}-ca}
{{- end }}
{{- $pods := list }}
{{- range until (int .Values.nodes) }}{{ $pods = append $pods (printf "%s-%d" $name .) }}{{ end }}
{{- with include "witness" . }}{{ $pods = append $pods . }}{{ end }}
{{- range $pod := $pods }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $pod }}
  labels: {{- include "labels" $ | nindent 4 }}
spec:
  secretName: {{ $pod }}-tls
  commonName: {{ $pod }}
  uris: ["ringraft:///node/{{ $pod }}"]
  dnsNames:
    - {{ $name }}
    - {{ $name }}.{{ $.Release.Namespace }}
    - {{ $service }}
    - {{ $service }}.{{ include "clusterDomain" $ }}
    - {{ $pod }}.{{ include "domain" $ }}
    - localhost
    {{- range $.Values.certs.hosts }}
    - {{ . | quote }}
    {{- end }}
  ipAddresses: [127.0.0.1, "::1"]
  usages: [digital signature, server auth, client auth]
  duration: 8760h
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
  issuerRef: {{ toJson $issuer }}
{{- end }}
{{- with .Values.users }}
{{- $user := include "text" (first .).name }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-admin
  labels: {{- include "labels" $ | nindent 4 }}
spec:
  secretName: {{ include "adminSecret" $ }}
  commonName: {{ $user | quote }}
  uris: ["ringraft:///user/{{ $user }}"]
  usages: [digital signature, client auth]
  duration: 8760h
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
  issuerRef: {{ toJson $issuer }}
{{- end }}
{{- end }}
