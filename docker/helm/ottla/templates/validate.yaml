{{- /* The rules that values.schema.json cannot explain. Renders nothing. */}}
{{- $values := .Values }}
{{- $listeners := pick $values.listeners "internal" }}
{{- if $values.listeners.external.enabled }}{{ $listeners = $values.listeners }}{{ end }}

{{- range $name, $listener := $listeners }}
  {{- $secret := ternary $values.tls.secretName (include "ottla.externalSecret" $) (eq $name "internal") }}
  {{- if and .tls (not $secret) }}
    {{- fail (printf "listeners.%s.tls is true, but there is no certificate: set tls.secretName to a Secret with tls.crt and tls.key" $name) }}
  {{- end }}
  {{- if and (eq .authentication "mtls") (not .tls) }}
    {{- fail (printf "listeners.%s.authentication=mtls needs listeners.%s.tls=true" $name $name) }}
  {{- end }}
{{- end }}

{{- if and $values.console.enabled (eq $values.listeners.internal.authentication "mtls") }}
  {{- fail "the console cannot use a listener that requires client certificates: set console.enabled=false, or listeners.internal.authentication=scram" }}
{{- end }}

{{- if and $values.authorization.enabled (not $values.tls.interNode.enabled) }}
  {{- fail "authorization.enabled needs tls.interNode.enabled, because the nodes authenticate with its certificate" }}
{{- end }}
{{- if and $values.authorization.superUsers (not $values.authorization.enabled) }}
  {{- fail "authorization.superUsers is set, but every client may do anything: set authorization.enabled=true" }}
{{- end }}
{{- if and (ne $values.tls.interNode.subject "CN=ottla-node") (not $values.tls.interNode.secretName) }}
  {{- fail "the generated certificate has the subject CN=ottla-node: remove tls.interNode.subject, or set tls.interNode.secretName" }}
{{- end }}

{{- $users := dict }}
{{- range $values.users }}
  {{- if hasKey $users .name }}{{ fail (printf "users lists %s twice" .name) }}{{ end }}
  {{- $_ := set $users .name true }}
{{- end }}

{{- with $values.listeners.external }}
  {{- if and .enabled .advertisedHost (eq .type "LoadBalancer") (not (contains "{id}" .advertisedHost)) (gt (int $values.brokers.replicas) 1) }}
    {{- fail "listeners.external.advertisedHost must contain {id}, as in kafka-{id}.example.com, because each broker has its own load balancer" }}
  {{- end }}
{{- end }}

{{- if and $values.tieredStorage.secretName (not $values.tieredStorage.url) }}
  {{- fail "tieredStorage.secretName is set, but tieredStorage.url is empty" }}
{{- end }}

{{- $managed := dict
  "node.id" "brokers" "broker.id" "brokers" "process.roles" "controllers.dedicated"
  "controller.quorum.voters" "controllers" "controller.quorum.bootstrap.servers" "controllers"
  "controller.quorum.auto.join.enable" "controllers" "controller.listener.names" "controllers"
  "log.dir" "brokers.storage" "log.dirs" "brokers.storage" "metadata.log.dir" "controllers.storage"
  "listeners" "listeners" "advertised.listeners" "listeners" "listener.security.protocol.map" "listeners"
  "inter.broker.listener.name" "tls.interNode" "security.inter.broker.protocol" "tls.interNode"
  "authorizer.class.name" "authorization" "super.users" "authorization.superUsers"
  "ottla.metrics.listener" "metrics" "ottla.console.listener" "console" "ottla.registry.listener" "registry" }}
{{- range $key, $value := $values.config }}
  {{- with get $managed $key }}
    {{- fail (printf "config must not set %s, which the chart manages: see %s in its values" $key .) }}
  {{- end }}
  {{- if kindIs "map" $value }}
    {{- fail (printf "config.%s has nested keys: write each key in one piece, as in `log.retention.hours: 72`, and with --set escape its dots, as in config.log\\.retention\\.hours=72" $key) }}
  {{- end }}
  {{- if and (has $key (list "default.replication.factor" "min.insync.replicas")) (gt (int $value) (int $values.brokers.replicas)) }}
    {{- fail (printf "config sets %s=%v, but brokers.replicas is only %v" $key $value $values.brokers.replicas) }}
  {{- end }}
{{- end }}
