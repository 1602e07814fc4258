{{- /*
An object of the release's namespace as JSON, from the list of the root, an API version, a kind and a name. It is {} if there is
none, and always with "helm template". This is the chart's only view of Kubernetes, and tests replace this file.
*/}}
{{- define "existing" -}}
{{ lookup (index . 1) (index . 2) (first .).Release.Namespace (index . 3) | toJson }}
{{- end }}
