apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "ottla.metadata" (list . "") | nindent 2 }}
  annotations:
    ottla.io/limits-ingress: {{ include "ottla.limitsIngress" . | quote }}
data:
  {{- /* Only pods of a chart version without the annotation ottla.io/config mount these, until they are replaced. */}}
  {{- range (include "ottla.sets" . | fromYaml).sets }}
  {{ .role }}.properties: |
    {{- range $key, $value := include "ottla.sizeConfig" $ | fromYaml }}
    {{- if kindIs "invalid" (index $.Values.config $key) }}
    {{ $key }}={{ $value }}
    {{- end }}
    {{- end }}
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
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "ottla.metadata" (list . "-size") | nindent 2 }}
  annotations:
    {{- /* Pods need it until they are replaced, also in a rollback to a chart version without it. */}}
    helm.sh/resource-policy: keep
data:
  {{- include "ottla.sizeConfig" . | nindent 2 }}
