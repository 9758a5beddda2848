apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "ottla.metadata" (list . "") | nindent 2 }}
data:
  {{- $sets := (include "ottla.sets" . | fromYaml).sets }}
  {{- range $sets }}
  {{ .role }}.properties: |
    {{- include "ottla.sizeConfig" $ | nindent 4 }}
    {{- include "ottla.config" (list $ .role) | nindent 4 }}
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
