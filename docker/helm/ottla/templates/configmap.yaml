apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "ottla.metadata" (list . "") | nindent 2 }}
data:
  {{- include "ottla.sizeConfig" . | nindent 2 }}
  {{- /* Pods of a chart version that kept the whole configuration here need their file until they are replaced. */}}
  {{- $name := include "ottla.name" . }}
  {{- $current := (lookup "v1" "ConfigMap" .Release.Namespace $name).data | default dict }}
  {{- with pick $current "broker.properties" "controller.properties" }}
  {{- $isMounted := false }}
  {{- range (lookup "v1" "Pod" $.Release.Namespace "").items }}
  {{- $isMounted = or $isMounted (hasKey (.metadata.annotations | default dict) "ottla.io/config-checksum") }}
  {{- end }}
  {{- if $isMounted }}{{ toYaml . | nindent 2 }}{{ end }}
  {{- end }}
  {{- /* A cluster is founded only if none of these pods has data. */}}
  hosts: |
    {{- range print (include "ottla.pods" .) (include "ottla.podsWithVolumes" .) | splitList " " | compact | uniq }}
    {{ . }}.{{ include "ottla.domain" $ }}
    {{- end }}
  {{- /* The connection profile of the hooks, and of commands in `kubectl exec`. */}}
  profile.properties: |
    bootstrap.servers={{ include "ottla.hosts" (list . "" (min .Values.brokers.replicas 3) ":9091") }}
    {{- if .Values.tls.interNode.enabled }}
    security.protocol=SSL
    ssl.keystore.location=/etc/tls/inter-node
    ssl.truststore.location=/etc/tls/inter-node/ca.crt
    {{- end }}
