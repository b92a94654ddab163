{{/* 52 characters leave room for the hash in the label of a pod's revision. */}}
{{- define "ottla.fullname" -}}
{{- $name := ternary .Release.Name (printf "%s-ottla" .Release.Name) (contains "ottla" .Release.Name) -}}
{{- .Values.fullnameOverride | default $name | trunc 52 | trimSuffix "-" -}}
{{- end }}

{{- define "ottla.headless" -}}
{{ include "ottla.fullname" . }}-nodes
{{- end }}

{{/* The name of a node is that of its pod, followed by this. */}}
{{- define "ottla.nodeDomain" -}}
{{ include "ottla.headless" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "ottla.clientHost" -}}
{{ include "ottla.fullname" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "ottla.selector" -}}
app.kubernetes.io/name: ottla
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "ottla.labels" -}}
{{ include "ottla.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
{{- end }}

{{- define "ottla.securityProtocol" -}}
{{ if .Values.sasl.secretName }}SASL_{{ end }}{{ if .Values.tls.secretName }}SSL{{ else }}PLAINTEXT{{ end }}
{{- end }}

{{/* The ports of the enabled services by name, as YAML. */}}
{{- define "ottla.servicePorts" -}}
{{- range $name, $service := .Values.services }}
{{- if $service.enabled }}
{{ $name }}: {{ $service.port }}
{{- end }}
{{- end }}
{{- end }}

{{/* Those entries of a dict that are not empty, as YAML. */}}
{{- define "ottla.setValues" -}}
{{- $set := dict }}
{{- range $name, $value := . }}{{ if $value }}{{ $_ := set $set $name $value }}{{ end }}{{ end }}
{{- if $set }}{{ toYaml $set }}{{ end }}
{{- end }}

{{/* Refuses what values.schema.json cannot express. */}}
{{- define "ottla.check" -}}
{{- if not .Values.image.repository }}
  {{- fail "set image.repository to where you have pushed the image of Ottla's Dockerfile" }}
{{- end }}
{{- if gt (int .Values.controllers) (int .Values.replicas) }}
  {{- fail "controllers must not exceed replicas; for a single node, set both to 1" }}
{{- end }}
{{- if not (regexMatch "^[a-z][-a-z0-9]*$" (include "ottla.fullname" .)) }}
  {{- fail "the name of a Service begins with a letter and has no dot: set fullnameOverride" }}
{{- end }}
{{- if and .Values.tls.combinedKey (not .Values.tls.secretName) }}
  {{- fail "tls.combinedKey needs tls.secretName" }}
{{- end }}
{{- $names := dict }}
{{- range $name, $port := merge (include "ottla.servicePorts" . | fromYaml) .Values.ports }}
  {{- with get $names (toString $port) }}
    {{- fail (printf "%s and %s have the same port" . $name) }}
  {{- end }}
  {{- $_ := set $names (toString $port) $name }}
{{- end }}
{{- end }}
