{{- $services := include "ottla.servicePorts" . | fromYaml }}
{{- /* Without the files of the other nodes, so that adding a node restarts none. */}}
{{- $config := print (include "ottla.serverProperties" .) (include "ottla.nodeProperties" (list . 0)) -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "ottla.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "ottla.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ include "ottla.headless" . }}
  # No node becomes ready without a quorum. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  selector:
    matchLabels: {{- include "ottla.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- merge (include "ottla.selector" . | fromYaml) (.Values.podLabels | default dict) | toYaml | nindent 8 }}
      annotations:
        checksum/config: {{ sha256sum $config | quote }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      automountServiceAccountToken: false
      # Their variables, such as OTTLA_HTTP_PORT or KAFKA_PORT, would be taken for settings.
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ quote . }}
        {{- end }}
      {{- end }}
      {{- with .Values.podSecurityContext }}
      securityContext: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- pick .Values "nodeSelector" "tolerations" "topologySpreadConstraints" "priorityClassName" | include "ottla.setValues" | nindent 6 }}
      {{- if or .Values.nodeAffinity (ne .Values.podAntiAffinity "none") }}
      affinity:
        {{- with .Values.nodeAffinity }}
        nodeAffinity: {{- toYaml . | nindent 10 }}
        {{- end }}
        {{- if eq .Values.podAntiAffinity "required" }}
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- include "ottla.selector" . | nindent 18 }}
        {{- else if eq .Values.podAntiAffinity "preferred" }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "ottla.selector" . | nindent 20 }}
        {{- end }}
      {{- end }}
      {{- $tag := .Values.image.tag | default .Chart.AppVersion | include "ottla.propertyValue" }}
      {{- $image := printf "%s:%s" .Values.image.repository $tag | quote }}
      {{- if .Values.sasl.secretName }}
      initContainers:
        - name: check-sasl
          image: {{ $image }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [sh, -c, {{ .Files.Get "files/check-sasl.sh" | replace "\r" "" | toJson }}, sh, {{ .Values.sasl.nodePasswords | default (list "node-password") | join ", " }}]
          workingDir: /etc/ottla/sasl
          terminationMessagePolicy: FallbackToLogsOnError
          {{- pick .Values "resources" "securityContext" | include "ottla.setValues" | nindent 10 }}
          volumeMounts:
            - name: sasl
              mountPath: /etc/ottla/sasl
              readOnly: true
      {{- end }}
      containers:
        - name: ottla
          image: {{ $image }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [ottla, serve]
          args:
            - --config=/etc/ottla/config/server.properties
            - --config=/etc/ottla/config/$(POD_NAME).properties
            - --log-level={{ .Values.logLevel }}
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            {{- with .Values.extraEnv }}{{ toYaml . | nindent 12 }}{{ end }}
          ports:
            {{- range $name, $port := merge (dict) $services .Values.ports }}
            - name: {{ $name }}
              containerPort: {{ $port }}
            {{- end }}
          {{- $isHttps := and .Values.tls.secretName (hasKey .Values.config "ottla.metrics.listener") }}
          # /livez answers from before the logs are opened, however long their repair takes.
          startupProbe:
            httpGet:
              path: /livez
              port: metrics
              {{- if $isHttps }}
              scheme: HTTPS
              {{- end }}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 60
          livenessProbe:
            httpGet:
              path: /livez
              port: metrics
              {{- if $isHttps }}
              scheme: HTTPS
              {{- end }}
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
          # The next node stops only when this one is in sync again. The failures outlast the
          # election of a controller. The successes give clients time to find it: evictions ignore
          # minReadySeconds, and many releases of Kubernetes do so for parallel pods.
          readinessProbe:
            httpGet:
              path: /readyz/caught-up
              port: metrics
              {{- if $isHttps }}
              scheme: HTTPS
              {{- end }}
            periodSeconds: 3
            timeoutSeconds: 3
            failureThreshold: 5
            successThreshold: 4
          {{- if and $services .Values.shutdownDelaySeconds }}
          lifecycle:
            preStop:
              exec:
                command: [sleep, {{ .Values.shutdownDelaySeconds | quote }}]
          {{- end }}
          {{- pick .Values "resources" "securityContext" | include "ottla.setValues" | nindent 10 }}
          volumeMounts:
            # The logs are one level down, away from the volume's lost+found.
            - name: data
              mountPath: /var/lib/kafka
            - name: tmp
              mountPath: /tmp
            - name: config
              mountPath: /etc/ottla/config
              readOnly: true
            {{- range $name := list "tls" "sasl" }}
            {{- if (get $.Values $name).secretName }}
            - name: {{ $name }}
              mountPath: /etc/ottla/{{ $name }}
              readOnly: true
            {{- end }}
            {{- end }}
      volumes:
        - name: tmp
          emptyDir: {}
        - name: config
          configMap:
            name: {{ include "ottla.fullname" . }}
        {{- range $name := list "tls" "sasl" }}
        {{- with (get $.Values $name).secretName }}
        - name: {{ $name }}
          secret:
            secretName: {{ quote . }}
            # 0440
            defaultMode: 288
        {{- end }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
        labels: {{- include "ottla.selector" . | nindent 10 }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
