{{- /* A broker that is not ready still leads partitions, and must be reachable to catch up. So Services of single pods ignore readiness. */ -}}
apiVersion: v1
kind: Service
metadata:
  {{- include "ottla.metadata" (list . "-nodes") | nindent 2 }}
    app.kubernetes.io/component: nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "ottla.selector" . | nindent 4 }}
  ports:
    - {name: metrics, port: 9644, targetPort: metrics}
    - {name: tcp-terminating, port: 9089, targetPort: terminating}
    - {name: tcp-founding, port: 9090, targetPort: founding}
    - {name: tcp-replication, port: 9091, targetPort: replication}
    - {name: tcp-internal, port: 9092, targetPort: internal}
    - {name: tcp-controller, port: 9093, targetPort: controller}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "ottla.metadata" (list . "") | nindent 2 }}
spec:
  selector:
    {{- include "ottla.selector" . | nindent 4 }}
    app.kubernetes.io/component: broker
  {{- $hasConsole := and .Values.console.enabled .Values.console.remote }}
  {{- if $hasConsole }}
  {{- /* A broker serves its own console sessions without asking another broker. */}}
  sessionAffinity: ClientIP
  {{- end }}
  ports:
    - {name: tcp-internal, port: 9092, targetPort: internal}
    {{- range $name, $endpoint := include "ottla.httpEndpoints" . | fromJson }}
    {{- if .isPublished }}
    - {name: {{ $name }}, port: {{ .port }}, targetPort: {{ $name }}}
    {{- end }}
    {{- end }}
    {{- if $hasConsole }}
    - {name: console, port: 9645, targetPort: console}
    {{- end }}
{{- with .Values.listeners.external }}
{{- if .enabled }}
{{- $external := . }}
{{- range $index, $id := prepend (until (int $.Values.brokers.replicas) | toStrings) "bootstrap" }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "ottla.metadata" (list $ (print "-external-" $id)) | nindent 2 }}
  {{- with $external.annotations }}
  annotations:
    {{- range $key, $value := . }}
    {{ quote $key }}: {{ replace "{id}" $id $value | quote }}
    {{- end }}
  {{- end }}
spec:
  type: {{ $external.type }}
  externalTrafficPolicy: {{ $external.externalTrafficPolicy }}
  {{- if eq $external.type "LoadBalancer" }}
  {{- range $key, $value := pick $external "loadBalancerClass" "loadBalancerSourceRanges" }}
  {{- if $value }}{{ dict $key $value | toYaml | nindent 2 }}{{ end }}
  {{- end }}
  {{- end }}
  {{- if $index }}
  publishNotReadyAddresses: true
  {{- end }}
  selector:
    {{- include "ottla.selector" $ | nindent 4 }}
    app.kubernetes.io/component: broker
    {{- if $index }}
    statefulset.kubernetes.io/pod-name: {{ include "ottla.name" $ }}-{{ $id }}
    {{- end }}
  ports:
    - name: tcp-external
      port: {{ int $external.port }}
      targetPort: external
      {{- if and (eq $external.type "NodePort") $external.firstNodePort }}
      nodePort: {{ add $external.firstNodePort $index }}
      {{- end }}
{{- end }}
{{- end }}
{{- end }}
