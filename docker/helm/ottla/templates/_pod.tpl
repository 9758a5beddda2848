{{/* The parts that the pods of nodes and hooks have in common. */}}

{{- define "ottla.podBasics" -}}
enableServiceLinks: false
securityContext:
  {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "ottla.containerBasics" -}}
{{- with .Values.image -}}
image: "{{ .repository }}{{ if .digest }}@{{ .digest }}{{ else }}:{{ .tag | default $.Chart.AppVersion }}{{ end }}"
imagePullPolicy: {{ .pullPolicy }}
{{- end }}
command: [/usr/local/bin/ottla]
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  {{- toYaml .Values.securityContext | nindent 2 }}
{{- end }}

{{/* Selects /etc/ottla/profiles/node.properties for all `ottla` commands. */}}
{{- define "ottla.profileEnv" -}}
- {name: XDG_CONFIG_HOME, value: /etc}
- {name: OTTLA_PROFILE, value: node}
{{- end }}

{{/*
A hook's Job. Takes `root`, `suffix`, `hook`, `weight`, `args`, `deadline`, and optionally `account`, `token` and `users`.
Hooks that run before a change see the previous ConfigMap, or none.
*/}}
{{- define "ottla.job" -}}
{{- $values := .root.Values -}}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "ottla.metadata" (list .root .suffix) | nindent 2 }}
  annotations:
    helm.sh/hook: {{ .hook }}
    helm.sh/hook-weight: {{ quote .weight }}
    {{- /* A failed Job stays, for its log. */}}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  {{- /* A second attempt would repeat a refusal, or wait for a decommission beyond the timeout. */}}
  backoffLimit: 0
  activeDeadlineSeconds: {{ .deadline }}
  template:
    metadata:
      labels:
        app.kubernetes.io/name: ottla-hook
        app.kubernetes.io/instance: {{ .root.Release.Name | quote }}
        {{- with $values.commonLabels }}{{ toYaml . | nindent 8 }}{{ end }}
      {{- with $values.hooks.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      restartPolicy: Never
      serviceAccountName: {{ .account | default (include "ottla.name" .root) }}
      automountServiceAccountToken: {{ not (empty .token) }}
      {{- include "ottla.podBasics" .root | nindent 6 }}
      {{- range $key, $value := pick $values.brokers "nodeSelector" "tolerations" }}
      {{- if $value }}{{ dict $key $value | toYaml | nindent 6 }}{{ end }}
      {{- end }}
      containers:
        - name: ottla
          {{- include "ottla.containerBasics" .root | nindent 10 }}
          args:
            {{- toYaml .args | nindent 12 }}
          env:
            {{- include "ottla.profileEnv" . | nindent 12 }}
          resources:
            {{- toYaml $values.hooks.resources | nindent 12 }}
          volumeMounts:
            - {name: config, mountPath: /etc/ottla, readOnly: true}
            - {name: inter-node, mountPath: /etc/tls/inter-node, readOnly: true}
            {{- if .users }}
            - {name: users, mountPath: /etc/users, readOnly: true}
            {{- end }}
      volumes:
        - name: config
          configMap:
            name: {{ include "ottla.name" .root }}
            optional: true
            items: [{key: profile.properties, path: profiles/node.properties}]
        - name: inter-node
          secret: {secretName: {{ include "ottla.interNodeSecret" .root | quote }}, optional: true}
        {{- with .users }}
        - name: users
          projected:
            sources:
              {{- range . }}
              - secret:
                  name: {{ quote .secretName }}
                  items: [{key: {{ .secretKey | default "password" | quote }}, path: {{ quote .name }}}]
              {{- end }}
        {{- end }}
{{- end }}
