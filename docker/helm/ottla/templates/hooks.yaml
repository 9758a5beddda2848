{{- $name := include "ottla.name" . }}
{{- $namespace := print "--namespace=" .Release.Namespace }}
{{- $sets := (include "ottla.sets" . | fromYaml).sets }}
{{- $createsSecret := and .Values.tls.interNode.enabled (not .Values.tls.interNode.secretName) }}
{{- $metricsSecret := include "ottla.metricsSecret" . }}
{{- $account := print $name "-hook" }}

{{- /* This account exists only while the hooks run. */}}
{{- define "ottla.hookAccountMetadata" -}}
{{ include "ottla.metadata" (list . "-hook") }}
annotations:
  helm.sh/hook: pre-install,pre-upgrade,pre-rollback
  helm.sh/hook-weight: "0"
  helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{- end }}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "ottla.hookAccountMetadata" . | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "ottla.hookAccountMetadata" . | nindent 2 }}
rules:
  - apiGroups: [apps]
    resources: [statefulsets]
    verbs: [get, patch]
    resourceNames:
      {{- range $sets }}
      - {{ $name }}{{ .suffix }}
      {{- end }}
  {{- if or $createsSecret $metricsSecret }}
  - {apiGroups: [""], resources: [secrets], verbs: [create]}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "ottla.hookAccountMetadata" . | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $account }}}
subjects:
  - {kind: ServiceAccount, name: {{ $account }}, namespace: {{ quote .Release.Namespace }}}

{{- /* Only a node can resolve a reference such as ${env:NAME}. Kubernetes turns $$ into $. */}}
{{- $settings := list }}
{{- range $key, $value := .Values.config }}
{{- $text := include "ottla.plainValue" $value }}
{{- if not (or (kindIs "invalid" $value) (contains "${" $text)) }}
{{- $settings = append $settings (print $key "=" (replace "$" "$$" $text)) }}
{{- end }}
{{- end }}
{{- with $settings }}
---
{{ include "ottla.job" (dict "root" $ "suffix" "-check-config" "hook" "pre-install,pre-upgrade"
  "weight" 1 "account" $account "args" (concat (list "kubernetes" "check-config") .) "deadline" 600) }}
{{- end }}

{{- range $index, $set := $sets }}
{{- $seconds := int $.Values.scaleDown.timeoutSeconds }}
{{- $args := list "kubernetes" "resize" $namespace
  (print "--stateful-set=" $name .suffix)
  (print "--replicas=" (int (index $.Values .key).replicas))
  (print "--first-id=" (int .firstId))
  (print "--controllers=" (include "ottla.controllerLayout" $))
  (printf "--wait=%ds" $seconds) }}
{{- with $.Values.scaleDown.throttle }}{{ $args = append $args (print "--throttle=" .) }}{{ end }}
---
{{ include "ottla.job" (dict "root" $ "suffix" (print "-resize-" .key) "hook" "pre-upgrade,pre-rollback"
  "weight" (add 2 $index) "account" $account "token" true "args" $args "deadline" (add $seconds 600)) }}
{{- end }}

{{- if $createsSecret }}
{{- $args := list "kubernetes" "create-certificate" $namespace
  (print "--secret=" (include "ottla.interNodeSecret" .))
  (print "--domain=" (include "ottla.domain" .)) }}
---
{{ include "ottla.job" (dict "root" . "suffix" "-create-certificate" "hook" "pre-install,pre-upgrade,pre-rollback"
  "weight" 4 "account" $account "token" true "args" $args "deadline" 600) }}
{{- end }}

{{- with $metricsSecret }}
---
{{ include "ottla.job" (dict "root" $ "suffix" "-create-token" "hook" "pre-install,pre-upgrade,pre-rollback"
  "weight" 5 "account" $account "token" true "args" (list "kubernetes" "create-token" $namespace (print "--secret=" .)) "deadline" 600) }}
{{- end }}

{{- with .Values.users }}
---
{{ include "ottla.job" (dict "root" $ "suffix" "-set-users" "hook" "post-install,post-upgrade,post-rollback"
  "weight" 0 "users" . "args" (list "kubernetes" "set-users" "/etc/users") "deadline" 1800) }}
{{- end }}
