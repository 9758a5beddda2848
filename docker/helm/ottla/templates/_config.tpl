{{/*
The configuration that the pods of a StatefulSet share. Takes the context and the role. A change restarts the pods.
`ottla kubernetes start` adds node.id, advertised.listeners and broker.rack.
*/}}
{{- define "ottla.config" -}}
{{- $root := index . 0 -}}
{{- $values := $root.Values -}}
{{- $isBroker := eq (index . 1) "broker" -}}
{{- $isController := or (not $isBroker) (not $values.controllers.dedicated) -}}
{{- $interNode := ternary "SSL" "PLAINTEXT" $values.tls.interNode.enabled -}}
{{- $listeners := ternary (list "REPLICATION://:9091" "INTERNAL://:9092") list $isBroker -}}
{{- $protocols := list (print "CONTROLLER:" $interNode) (print "REPLICATION:" $interNode) -}}
{{- $clients := dict -}}
{{- $config := deepCopy $values.config -}}
{{- if $isBroker -}}
  {{- $_ := set $clients "internal" $values.listeners.internal -}}
  {{- if $values.listeners.external.enabled -}}
    {{- $_ := set $clients "external" $values.listeners.external -}}
    {{- $listeners = append $listeners "EXTERNAL://:9094" -}}
  {{- end -}}
{{- end -}}
{{- if $isController }}{{ $listeners = append $listeners "CONTROLLER://:9093" }}{{ end -}}
{{- range $name, $listener := $clients -}}
  {{- $protocols = append $protocols (printf "%s:%s" (upper $name) (include "ottla.protocol" $listener)) -}}
{{- end -}}
process.roles={{ ternary "broker,controller" (index . 1) (and $isBroker $isController) }}
{{- /* Not the root of the volume, which may hold lost+found. */}}
log.dirs=/var/lib/kafka/data/log
listeners={{ join "," $listeners }}
listener.security.protocol.map={{ join "," $protocols }}
controller.listener.names=CONTROLLER
{{- if $isController }}
controller.quorum.auto.join.enable=true
{{- end }}
config.providers=env
config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider
ottla.metrics.listener=:9644
{{- if and (include "ottla.metricsSecret" $root) (kindIs "invalid" (index $config "ottla.metrics.access")) }}
ottla.metrics.access=principal
{{- end }}
{{- if $values.tls.interNode.enabled }}
{{- range ternary (list "controller" "replication") (list "controller") $isBroker }}
listener.name.{{ . }}.ssl.keystore.location=/etc/tls/inter-node
listener.name.{{ . }}.ssl.truststore.location=/etc/tls/inter-node/ca.crt
listener.name.{{ . }}.ssl.client.auth=required
listener.name.{{ . }}.ssl.principal.mapping.rules=DEFAULT
{{- end }}
{{- end }}
{{- range $name, $listener := $clients }}
{{- if $listener.tls }}
listener.name.{{ $name }}.ssl.keystore.location=/etc/tls/{{ $name }}
{{- /* The console connects to the internal listener. A public CA's Secret has no ca.crt. */}}
{{- if or (eq $listener.authentication "mtls") (and (eq $name "internal") $values.console.enabled) }}
listener.name.{{ $name }}.ssl.truststore.location=/etc/tls/{{ $name }}/ca.crt
{{- end }}
{{- end }}
{{- if eq $listener.authentication "mtls" }}
listener.name.{{ $name }}.ssl.client.auth=required
{{- if $values.authorization.enabled }}
{{- $_ := set $config (printf "listener.name.%s.ssl.principal.mapping.rules" $name) (include "ottla.clientMappingRules" (list $values $name)) }}
{{- end }}
{{- else if eq $listener.authentication "scram" }}
listener.name.{{ $name }}.sasl.enabled.mechanisms=SCRAM-SHA-512
{{- end }}
{{- end }}
{{- if $values.authorization.enabled }}
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users={{ prepend $values.authorization.superUsers (print "User:" $values.tls.interNode.subject) | join ";" | include "ottla.propertyValue" }}
{{- end }}
{{- if $isBroker }}
inter.broker.listener.name=REPLICATION
{{- end }}
{{- if and $isBroker $values.console.enabled }}
ottla.console.listener={{ ternary "" "localhost" $values.console.remote }}:9645
ottla.console.allow.remote={{ $values.console.remote }}
{{- if $values.console.remote }}
{{- $name := include "ottla.name" $root }}
{{- $service := printf "%s.%s" $name $root.Release.Namespace }}
{{- $names := list $name $service (print $service ".svc") (print $service ".svc." $values.clusterDomain) }}
ottla.console.host.names={{ concat $names (default list $values.console.hostNames) | join "," }}
{{- end }}
ottla.console.read.only={{ $values.console.readOnly }}
ottla.console.broker.listener.name=INTERNAL
ottla.console.trusted.proxies={{ join "," $values.console.trustedProxies }}
{{- else }}
ottla.console.listener=none
{{- end }}
{{- range $name, $endpoint := include "ottla.httpEndpoints" $root | fromJson }}
{{- $_ := unset $config (printf "ottla.%s.listener" $name) }}
{{- if and $isBroker $endpoint.isEnabled }}
ottla.{{ $name }}.listener={{ $endpoint.address }}
ottla.{{ $name }}.security.listener.name=INTERNAL
{{- else }}
ottla.{{ $name }}.listener=none
{{- end }}
{{- end }}
{{- with $values.tieredStorage.url }}
remote.log.storage.system.enable=true
ottla.remote.storage={{ include "ottla.propertyValue" . }}
{{- end }}
{{- range $key, $value := $config }}
{{- if not (kindIs "invalid" $value) }}
{{ $key }}={{ include "ottla.propertyValue" $value }}
{{- end }}
{{- end }}
{{- end }}

{{/* The keys that depend on the number of pods. They are in a ConfigMap, so a change restarts nothing, and applies at a pod's next start. */}}
{{- define "ottla.sizeConfig" -}}
{{- $brokers := int .Values.brokers.replicas -}}
{{- $controllers := list . "-controller" .Values.controllers.replicas ":9093" -}}
{{- if not .Values.controllers.dedicated -}}
  {{- $controllers = list . "" (min $brokers .Values.controllers.replicas) ":9093" -}}
{{- end -}}
controller.quorum.bootstrap.servers: {{ include "ottla.hosts" $controllers | quote }}
default.replication.factor: {{ min $brokers 3 | quote }}
min.insync.replicas: {{ ternary 2 1 (ge $brokers 3) | quote }}
{{- end }}

{{/*
The schema registry and the HTTP API as JSON, by their names in the values. `isPublished` means that other pods can connect.
With SCRAM but no TLS, they would take passwords in clear. They then stay on loopback, unless `config` gives them an address.
The HTTP API connects to the brokers with its caller's credentials, so it cannot work with client certificates.
*/}}
{{- define "ottla.httpEndpoints" -}}
{{- $internal := .Values.listeners.internal -}}
{{- $isClear := eq (include "ottla.protocol" $internal) "SASL_PLAINTEXT" -}}
{{- $hasRest := and (default dict .Values.rest).enabled (ne $internal.authentication "mtls") -}}
{{- $endpoints := dict
  "registry" (dict "title" "Schema registry" "port" "8081" "isEnabled" .Values.registry.enabled)
  "rest" (dict "title" "HTTP API" "port" "8082" "isEnabled" $hasRest) -}}
{{- range $name, $endpoint := $endpoints -}}
  {{- $loopback := print "localhost:" .port -}}
  {{- $address := index $.Values.config (printf "ottla.%s.listener" $name) | default (ternary $loopback (print ":" .port) $isClear) -}}
  {{- $_ := set . "address" $address -}}
  {{- $_ := set . "isPublished" (and .isEnabled (ne (toString $address) $loopback)) -}}
{{- end -}}
{{ toJson $endpoints }}
{{- end }}

{{/* The Secret with the token for scrapes. Empty if the values give the metrics other credentials. */}}
{{- define "ottla.metricsSecret" -}}
{{- $envKeys := include "ottla.envKeys" . | splitList " " -}}
{{- $hasOwn := false -}}
{{- range $key := list "ottla.metrics.bearer.token" "ottla.metrics.username" -}}
  {{- $hasOwn = or $hasOwn (has $key $envKeys) (not (empty (index $.Values.config $key))) -}}
{{- end -}}
{{ if not $hasOwn }}{{ include "ottla.name" . }}-metrics{{ end }}
{{- end }}

{{/*
Whether unsecured ports are closed to other namespaces. A release that was installed without this may have clients there, so an
upgrade does not turn it on unasked. The ConfigMap records the choice.
*/}}
{{- define "ottla.limitsIngress" -}}
{{- $enabled := (default dict .Values.networkPolicy).enabled -}}
{{- if kindIs "bool" $enabled -}}
{{ $enabled }}
{{- else if and .Release.IsUpgrade (lookup "v1" "ConfigMap" .Release.Namespace (include "ottla.name" .)) -}}
{{ lookup "v1" "ConfigMap" .Release.Namespace (include "ottla.name" .) | dig "metadata" "annotations" "ottla.io/limits-ingress" "false" }}
{{- else -}}
true
{{- end -}}
{{- end }}

{{/* The keys that extraEnv sets, each followed by a space. */}}
{{- define "ottla.envKeys" -}}
{{- range .Values.extraEnv -}}
{{- if hasPrefix "KAFKA_" .name }}{{ .name | trimPrefix "KAFKA_" | trimPrefix "CFG_" | lower | replace "_" "." }} {{ end -}}
{{- end -}}
{{- end }}

{{/*
The mapping rules of a client listener with mutual TLS. Takes the values and the listener's name. The nodes' subject is a super user, but
only the inter-node CA may sign it, so a client with that subject gets another name. So does one whose subject contains it, if
other rules could shorten it.
*/}}
{{- define "ottla.clientMappingRules" -}}
{{- $values := index . 0 -}}
{{- $key := "ssl.principal.mapping.rules" -}}
{{- $rules := index $values.config (printf "listener.name.%s.%s" (index . 1) $key) | default (index $values.config $key) | default "DEFAULT" -}}
{{- $subject := regexQuoteMeta $values.tls.interNode.subject | replace "/" "\\/" -}}
{{- if ne (toString $rules) "DEFAULT" }}{{ $subject = printf "(.*[,+=])?%s([,+].*)?" (replace "=" "\\\\?=" $subject) }}{{ end -}}
RULE:(?is)^{{ $subject }}$/client:$0/,{{ include "ottla.plainValue" $rules }}
{{- end }}

{{/*
Formats a value as text. Helm reads every number as a float, and would print a million as 1e+06. A float has about 16 digits, and the
largest 64-bit integer is rounded up to one that no longer fits.
*/}}
{{- define "ottla.plainValue" -}}
{{- if kindIs "slice" . -}}
{{ range $index, $item := . }}{{ if $index }},{{ end }}{{ include "ottla.plainValue" $item }}{{ end }}
{{- else if and (kindIs "float64" .) (eq (floor .) .) -}}
  {{- $digits := printf "%.0f" . -}}
  {{- if not (regexMatch "^-?([0-9]{1,15}0*|9223372036854775808)$" $digits) -}}
    {{- if or (ge . 9007199254740992.0) (le . -9007199254740992.0) -}}
      {{- fail (printf "config has a number near %s, which Helm may have rounded: write it in quotes" $digits) -}}
    {{- end -}}
  {{- end -}}
{{ ternary "9223372036854775807" $digits (eq $digits "9223372036854775808") }}
{{- else -}}
{{ toString . }}
{{- end -}}
{{- end }}

{{/* Formats a value for a properties file. */}}
{{- define "ottla.propertyValue" -}}
{{ include "ottla.plainValue" . | replace "\\" "\\\\" | replace "\r" "\\r" | replace "\n" "\\n" }}
{{- end }}
