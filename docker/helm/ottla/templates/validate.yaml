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

{{- with $values.listeners.external }}
  {{- if and .enabled .firstNodePort (ne .type "NodePort") }}
    {{- fail "listeners.external.firstNodePort needs listeners.external.type=NodePort" }}
  {{- end }}
  {{- if and .enabled (gt (add .firstNodePort $values.brokers.replicas) 65535) }}
    {{- fail "listeners.external.firstNodePort is too high: broker N needs that port + 1 + N" }}
  {{- end }}
{{- end }}

{{- if and $values.console.hostNames (not $values.console.remote) }}
  {{- fail "console.hostNames needs console.remote=true" }}
{{- end }}

{{- range $key := list "name" "instance" "component" "version" "managed-by" }}
  {{- if hasKey (default dict $values.commonLabels) (print "app.kubernetes.io/" $key) }}
    {{- fail (printf "commonLabels must not set app.kubernetes.io/%s, which the chart manages" $key) }}
  {{- end }}
{{- end }}

{{- if .Release.IsInstall }}
  {{- $old := include "ottla.podsWithVolumes" . | splitList " " | compact }}
  {{- $isUsed := false }}
  {{- range include "ottla.pods" . | splitList " " }}{{ $isUsed = or $isUsed (has . $old) }}{{ end }}
  {{- if and $old (not $isUsed) }}
    {{- fail (printf "these values would start a second cluster beside the volumes of an earlier installation (data-%s): install with its number of replicas and its controllers, or delete those claims" (join ", data-" $old)) }}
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
  "ottla.metrics.listener" "metrics" "ottla.console.listener" "console" "ottla.registry.listener" "registry" "ottla.rest.listener" "rest"
  "ottla.console.host.names" "console.hostNames" }}
{{- if $values.rack.enabled }}{{ $_ := set $managed "broker.rack" "rack" }}{{ end }}
{{- /* A node's environment overrides its file. */}}
{{- range $values.extraEnv }}
  {{- $key := .name | trimPrefix "KAFKA_" | trimPrefix "CFG_" | lower | replace "_" "." }}
  {{- if and (hasPrefix "KAFKA_" .name) (hasKey $managed $key) }}
    {{- fail (printf "extraEnv must not set %s, which the chart manages: see %s in its values" .name (get $managed $key)) }}
  {{- end }}
{{- end }}
{{- range $name, $listener := $listeners }}
  {{- range $key := list "ssl.principal.mapping.rules" (printf "listener.name.%s.ssl.principal.mapping.rules" $name) }}
    {{- if and $values.authorization.enabled (eq $listener.authentication "mtls") (has $key (include "ottla.envKeys" $ | splitList " ")) }}
      {{- fail (printf "extraEnv must not set %s, because the chart adds a rule that protects the nodes' subject: set it in config" $key) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- range $name, $endpoint := include "ottla.httpEndpoints" . | fromJson }}
  {{- $key := printf "ottla.%s.listener" $name }}
  {{- $addresses := list (print ":" .port) (print "0.0.0.0:" .port) (print "localhost:" .port) }}
  {{- if and (index $values.config $key) (not (and .isEnabled (has .address $addresses))) }}
    {{- fail (printf "config can set %s only to :%s or localhost:%s, and only with %s.enabled" $key .port .port $name) }}
  {{- end }}
{{- end }}
{{- range $key, $value := omit $values.config "ottla.registry.listener" "ottla.rest.listener" }}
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
