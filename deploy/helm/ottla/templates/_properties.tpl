{{/* Keys that follow from other values, and that `config` must not contradict. As YAML. */}}
{{- define "ottla.ownKeys" -}}
{{- $protocol := include "ottla.securityProtocol" . }}
{{- $voters := list }}
{{- range $id := until (int .Values.controllers) }}
  {{- $host := include "ottla.nodeHost" (list $ $id) }}
  {{- $voters = append $voters (printf "%d@%s:%d" $id $host (int $.Values.ports.controller)) }}
{{- end }}
log.dirs: /var/lib/kafka/data
listener.security.protocol.map: CLIENT:{{ $protocol }},INTERNAL:{{ $protocol }},CONTROLLER:{{ $protocol }}
{{- if (.Values.external).enabled }},EXTERNAL:{{ $protocol }}{{ end }}
inter.broker.listener.name: INTERNAL
controller.listener.names: CONTROLLER
controller.quorum.voters: {{ join "," $voters }}
ottla.metrics.port: {{ .Values.ports.metrics }}
config.providers: dir
config.providers.dir.class: org.apache.kafka.common.config.provider.DirectoryConfigProvider
config.providers.dir.param.allowed.paths: /etc/ottla

{{- if .Values.tls.secretName }}
ssl.truststore.location: /etc/ottla/tls/ca.crt
  {{- with .Values.tls.combinedKey }}
ssl.keystore.location: /etc/ottla/tls/{{ . }}
  {{- else }}
ssl.keystore.key: ${dir:/etc/ottla/tls:tls.key}
ssl.keystore.certificate.chain: ${dir:/etc/ottla/tls:tls.crt}
  {{- end }}
{{- end }}

{{- if .Values.sasl.secretName }}
  {{- /* The dot keeps a line break at the end of the secret from being trimmed in only one key. */}}
  {{- $entries := .Values.sasl.nodePasswords | default (list "node-password") }}
  {{- $password := printf "${dir:/etc/ottla/sasl:%s}." (first $entries) }}
  {{- $users := list }}
  {{- $logins := list }}
  {{- range $entries }}
    {{- $users = append $users (replace "node-password" "ottla-node" .) }}
    {{- $logins = append $logins (printf "%s:${dir:/etc/ottla/sasl:%s}." (last $users) .) }}
  {{- end }}
listener.name.client.sasl.enabled.mechanisms: {{ join "," .Values.sasl.mechanisms }}
listener.name.client.ottla.sasl.users: ${dir:/etc/ottla/sasl:users}
  {{- range list "internal" "controller" }}
listener.name.{{ . }}.sasl.enabled.mechanisms: SCRAM-SHA-512
listener.name.{{ . }}.ottla.sasl.users: {{ join "," $logins }}
listener.name.{{ . }}.scram-sha-512.sasl.jaas.config: >-
  org.apache.kafka.common.security.scram.ScramLoginModule required
  username="{{ first $users }}" password="{{ $password }}";
  {{- end }}
  {{- if .Values.sasl.acls }}
authorizer.class.name: org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users: {{ concat $users .Values.sasl.superUsers | join ";User:" | print "User:" | quote }}
  {{- end }}
{{- end }}

{{- $prefixes := dict "registry" "ottla.schema.registry" "console" "ottla.console" "http" "ottla.http" "sql" "ottla.sql" "connect" "ottla.connect" "kinesis" "ottla.kinesis" "pubsub" "ottla.pubsub" "mqtt" "ottla.mqtt" }}
{{- range $name, $port := include "ottla.servicePorts" . | fromYaml }}
{{ get $prefixes $name }}.port: {{ $port }}
{{ get $prefixes $name }}.listener: CLIENT
{{- end }}
{{- end }}

{{/*
Defaults that `config` may replace. The internal topics are named, since they would otherwise get
fewer replicas if a client asks for them before all nodes have started.
*/}}
{{- define "ottla.defaultKeys" -}}
{{- $factor := min 3 .Values.replicas }}
{{- $inSync := ternary 2 1 (eq $factor 3) }}
default.replication.factor: {{ $factor }}
min.insync.replicas: {{ $inSync }}
offsets.topic.replication.factor: {{ $factor }}
transaction.state.log.replication.factor: {{ $factor }}
transaction.state.log.min.isr: {{ $inSync }}
share.coordinator.state.topic.replication.factor: {{ $factor }}
share.coordinator.state.topic.min.isr: {{ $inSync }}
{{- end }}

{{/* Helm would print a large number with an exponent. */}}
{{- define "ottla.propertyValue" -}}
{{- if kindIs "slice" . }}
  {{- range $index, $item := . }}{{ if $index }},{{ end }}{{ include "ottla.propertyValue" $item }}{{ end }}
{{- else if and (kindIs "float64" .) (eq (floor .) (float64 .)) }}
  {{- printf "%.0f" . }}
{{- else }}
  {{- toString . | replace "\\" "\\\\" | replace "\n" "\\n" | replace "\r" "\\r" }}
{{- end }}
{{- end }}

{{/* What all nodes share. */}}
{{- define "ottla.serverProperties" -}}
{{- $own := include "ottla.ownKeys" . | fromYaml }}
{{- $ofNode := list "node.id" "broker.id" "process.roles" "listeners" "advertised.listeners" "log.dir" }}
{{- if (.Values.racks).enabled }}{{ $ofNode = append $ofNode "broker.rack" }}{{ end }}
{{- $keys := include "ottla.defaultKeys" . | fromYaml }}
{{- range $key, $value := .Values.config }}
  {{- if or (hasKey $own $key) (has $key $ofNode) }}
    {{- fail (printf "config must not have %s, which the chart sets" $key) }}
  {{- end }}
  {{- if regexMatch "(password|secret\\.key|keystore\\.key|jaas\\.config|sasl\\.users|secrets\\.keys|webhooks\\.subscriptions)$" $key }}
    {{- fail (printf "config must not have %s, since it goes into a ConfigMap: set it from a secret, through extraEnv" $key) }}
  {{- end }}
  {{- $_ := set $keys $key $value }}
{{- end }}
{{- range $key, $value := $own }}{{ $_ := set $keys $key $value }}{{ end }}
{{- /* Clients outside meet the rules of those inside, unless `config` gives them others. */}}
{{- range $key := keys $keys }}
  {{- $copy := regexReplaceAll "^listener\\.name\\.client\\." $key "listener.name.external." }}
  {{- if and ($.Values.external).enabled (not (hasKey $keys $copy)) }}
    {{- $_ := set $keys $copy (get $keys $key) }}
  {{- end }}
{{- end }}
{{- range $key, $value := $keys }}
{{ $key }}={{ include "ottla.propertyValue" $value }}
{{- end }}
{{- end }}

{{/* The file with which a command in a pod logs in as a node. */}}
{{- define "ottla.adminProperties" -}}
{{- $servers := list }}
{{- range $id := until (int .Values.controllers) }}
  {{- $host := include "ottla.nodeHost" (list $ $id) }}
  {{- $servers = append $servers (printf "%s:%d" $host (int $.Values.ports.internal)) }}
{{- end }}
{{- $ofServer := include "ottla.serverProperties" . }}
{{- $shared := "config\\.providers.*|ssl\\.truststore\\..*|ssl\\.endpoint\\..*" }}
{{- if contains "ssl.client.auth=" $ofServer }}{{ $shared = print $shared "|ssl\\.keystore\\..*" }}{{ end -}}
bootstrap.servers={{ join "," $servers }}
security.protocol={{ include "ottla.securityProtocol" . }}
{{- range regexFindAll (printf "(?m)^(%s)" $shared) $ofServer -1 }}
{{ . }}
{{- end }}
{{- with get (include "ottla.ownKeys" . | fromYaml) "listener.name.internal.scram-sha-512.sasl.jaas.config" }}
sasl.mechanism=SCRAM-SHA-512
sasl.jaas.config={{ . }}
{{- end }}
{{- end }}

{{/* Takes a list of the context and the id of a node. */}}
{{- define "ottla.nodeProperties" -}}
{{- $ := first . }}
{{- $id := last . }}
{{- $ports := $.Values.ports }}
{{- $host := include "ottla.nodeHost" . }}
{{- $external := include "ottla.external" $ | fromYaml }}
{{- $address := ternary "[::]" $.Values.listenAddress (eq $.Values.listenAddress "::") }}
{{- $isController := lt $id (int $.Values.controllers) -}}
node.id={{ $id }}
process.roles=broker{{ if $isController }},controller{{ end }}
listeners=CLIENT://{{ $address }}:{{ $ports.client }},INTERNAL://{{ $address }}:{{ $ports.internal }}
{{- if $isController }},CONTROLLER://{{ $address }}:{{ $ports.controller }}{{ end }}
{{- if $external }},EXTERNAL://{{ $address }}:{{ $external.port }}{{ end }}
advertised.listeners=CLIENT://{{ $host }}:{{ $ports.client }},INTERNAL://{{ $host }}:{{ $ports.internal }}
{{- if $external }},EXTERNAL://{{ include "ottla.externalAddress" . }}{{ end }}
{{- end }}
