{{- with .Values.metrics.serviceMonitor }}
{{- if .enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- include "ottla.metadata" (list $ "") | nindent 2 }}
    {{- with .labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  selector:
    matchLabels:
      {{- include "ottla.selector" $ | nindent 6 }}
      app.kubernetes.io/component: nodes
  endpoints:
    - port: metrics
      interval: {{ .interval }}
      {{- with include "ottla.metricsSecret" $ }}
      authorization:
        credentials: {name: {{ . }}, key: token}
      {{- end }}
      {{- /* The labels that the alert rules and the dashboard select by. A pod's name is stable, unlike its address. */}}
      relabelings:
        - {action: replace, targetLabel: job, replacement: kafka}
        - {action: replace, targetLabel: kafka_cluster, replacement: {{ include "ottla.globalName" $ }}}
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
{{- end }}
{{- end }}
{{- with .Values.metrics.prometheusRule }}
{{- if .enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "ottla.metadata" (list $ "") | nindent 2 }}
    {{- with .labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  {{- /* The output of `ottla generate alerts`. */}}
  {{- $file := $.Files.Get "files/alerts.yml" | fromYaml }}
  {{- range $file.groups }}
  {{- range .rules }}
  {{- /* The generated rule forgets a cluster after an hour. This release's cluster must always exist. */}}
  {{- if and (eq .alert "KafkaClusterAbsent") $.Values.metrics.serviceMonitor.enabled }}
  {{- $absent := printf "group by (kafka_cluster) (absent(up{job=\"kafka\", kafka_cluster=%q}))" (include "ottla.globalName" $) }}
  {{- $_ := set . "expr" (printf "%s or %s" .expr $absent) }}
  {{- end }}
  {{- end }}
  {{- end }}
  {{- toYaml $file | nindent 2 }}
{{- end }}
{{- end }}
