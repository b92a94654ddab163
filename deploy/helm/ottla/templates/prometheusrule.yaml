{{- if .Values.prometheusRule.enabled }}
{{- $job := printf "job=\"%s/%s\"" .Release.Namespace (include "ottla.fullname" .) }}
{{- $lag := printf "> %d\n" (int .Values.prometheusRule.lagSeconds) -}}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "ottla.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- merge (include "ottla.labels" . | fromYaml) (.Values.prometheusRule.labels | default dict) | toYaml | nindent 4 }}
spec:
  {{- .Files.Get "files/rules.yaml" | replace "\r" "" | replace "job=\"ottla\"" $job | replace "> 300\n" $lag | fromYaml | toYaml | nindent 2 }}
{{- end }}
