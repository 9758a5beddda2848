{{- $isOpen := eq .Values.listeners.internal.authentication "none" }}
{{- if and (or $isOpen (not .Values.tls.interNode.enabled)) (eq (include "ottla.limitsIngress" .) "true") }}
{{- $clientPorts := list 9092 }}
{{- range include "ottla.httpEndpoints" . | fromJson }}
{{- if .isPublished }}{{ $clientPorts = append $clientPorts .port }}{{ end }}
{{- end }}
{{- if and .Values.console.enabled .Values.console.remote }}{{ $clientPorts = append $clientPorts 9645 }}{{ end }}
{{- /* Without credentials, the metrics name no topics or groups. */}}
{{- $publicPorts := list 9644 }}
{{- if .Values.listeners.external.enabled }}{{ $publicPorts = append $publicPorts 9094 }}{{ end }}
{{- if not $isOpen }}{{ $publicPorts = concat $publicPorts $clientPorts }}{{ end }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "ottla.metadata" (list . "") | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "ottla.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector: {}
    - ports:
        {{- range $publicPorts }}
        - {port: {{ . }}, protocol: TCP}
        {{- end }}
    {{- with (default dict .Values.networkPolicy).from }}
    - from:
        {{- toYaml . | nindent 8 }}
      ports:
        {{- range $clientPorts }}
        - {port: {{ . }}, protocol: TCP}
        {{- end }}
    {{- end }}
{{- end }}
