{{/* Leaves room for the longest suffix, -external-bootstrap, within 63 characters. */}}
{{- define "ottla.name" -}}
{{- $default := ternary .Release.Name (printf "%s-ottla" .Release.Name) (contains "ottla" .Release.Name) -}}
{{- $name := .Values.fullnameOverride | default $default -}}
{{- if not (regexMatch "^[a-z]([-a-z0-9]{0,38}[a-z0-9])?$" $name) -}}
{{- fail (printf "%q cannot name the chart's objects: set fullnameOverride to at most 40 lower-case letters, digits and dashes, starting with a letter" $name) -}}
{{- end -}}
{{- $name -}}
{{- end }}

{{/* The name of objects that have no namespace. */}}
{{- define "ottla.globalName" -}}
{{ include "ottla.name" . }}.{{ .Release.Namespace }}
{{- end }}

{{/* The DNS domain of the pods. */}}
{{- define "ottla.domain" -}}
{{ include "ottla.name" . }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "ottla.interNodeSecret" -}}
{{ .Values.tls.interNode.secretName | default (printf "%s-inter-node" (include "ottla.name" .)) }}
{{- end }}

{{- define "ottla.externalSecret" -}}
{{ .Values.tls.externalSecretName | default .Values.tls.secretName }}
{{- end }}

{{/* Matches the nodes' pods, but not the hooks'. */}}
{{- define "ottla.selector" -}}
app.kubernetes.io/name: ottla
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "ottla.labels" -}}
{{ include "ottla.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- with .Values.commonLabels }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{/* Takes the context and a suffix for the name. */}}
{{- define "ottla.metadata" -}}
{{- $root := index . 0 -}}
name: {{ include "ottla.name" $root }}{{ index . 1 }}
namespace: {{ $root.Release.Namespace | quote }}
labels:
  {{- include "ottla.labels" $root | nindent 2 }}
{{- end }}

{{/* The StatefulSets. `key` names each one's section of the values. */}}
{{- define "ottla.sets" -}}
sets:
  - {role: broker, key: brokers, suffix: "", firstId: 0}
  {{- if .Values.controllers.dedicated }}
  - {role: controller, key: controllers, suffix: -controller, firstId: 1000}
  {{- end }}
{{- end }}

{{/* The part of the controllers' layout that cannot change. `ottla kubernetes resize` compares it. */}}
{{- define "ottla.controllerLayout" -}}
{{ ternary "dedicated" (int .Values.controllers.replicas) .Values.controllers.dedicated }}
{{- end }}

{{/* Lists the first pods of a StatefulSet. Takes the context, the suffix of its name, a count, and text to append to each host. */}}
{{- define "ottla.hosts" -}}
{{- $root := index . 0 -}}
{{- range $ordinal := until (int (index . 2)) -}}
{{ if $ordinal }},{{ end }}{{ include "ottla.name" $root }}{{ index $ 1 }}-{{ $ordinal }}.{{ include "ottla.domain" $root }}{{ index $ 3 }}
{{- end -}}
{{- end }}

{{/* The names of all pods, each followed by a space. */}}
{{- define "ottla.pods" -}}
{{- range $set := (include "ottla.sets" . | fromYaml).sets -}}
{{- range until (int (index $.Values $set.key).replicas) -}}
{{ printf "%s%s-%d " (include "ottla.name" $) $set.suffix . }}
{{- end -}}
{{- end -}}
{{- end }}

{{/*
The names of the pods whose volumes exist, each followed by a space. They may hold a cluster even if the values no longer
include them. Empty without access to Kubernetes, as in `helm template`.
*/}}
{{- define "ottla.podsWithVolumes" -}}
{{- $pattern := printf "^data-%s(-controller)?-[0-9]+$" (include "ottla.name" .) -}}
{{- range (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "").items -}}
{{- if and (regexMatch $pattern .metadata.name) .spec.volumeName (not .metadata.deletionTimestamp) -}}
{{ print (trimPrefix "data-" .metadata.name) " " }}
{{- end -}}
{{- end -}}
{{- end }}

{{/* The security.protocol of a listener in the values. */}}
{{- define "ottla.protocol" -}}
{{ if eq .authentication "scram" }}SASL_{{ end }}{{ ternary "SSL" "PLAINTEXT" .tls }}
{{- end }}
