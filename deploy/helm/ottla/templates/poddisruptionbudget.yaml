{{- if .Values.podDisruptionBudget.enabled -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "ottla.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "ottla.labels" . | nindent 4 }}
spec:
  # Any two nodes may have two of the three replicas of a partition.
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "ottla.selector" . | nindent 6 }}
{{- end }}
