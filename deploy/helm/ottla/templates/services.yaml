{{- $services := include "ottla.servicePorts" . | fromYaml -}}
# Gives each node its name. They need each other to become ready, so the names must not wait for that.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "ottla.headless" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "ottla.labels" . | nindent 4 }}
    app.kubernetes.io/component: nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "ottla.selector" . | nindent 4 }}
  ports:
    {{- range $name, $port := .Values.ports }}
    - name: {{ $name }}
      port: {{ $port }}
      targetPort: {{ $name }}
    {{- end }}
---
# Leads clients to a node that is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "ottla.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "ottla.labels" . | nindent 4 }}
spec:
  {{- if or $services.console $services.http }}
  # A node keeps state for the clients of these services.
  sessionAffinity: ClientIP
  {{- end }}
  selector: {{- include "ottla.selector" . | nindent 4 }}
  ports:
    - name: client
      port: {{ .Values.ports.client }}
      targetPort: client
    {{- range $name, $port := $services }}
    - name: {{ $name }}
      port: {{ $port }}
      targetPort: {{ $name }}
    {{- end }}
