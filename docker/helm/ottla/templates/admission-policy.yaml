{{- if and .Values.scaleDown.admissionPolicy (semverCompare ">=1.30.0-0" .Capabilities.KubeVersion.Version) }}
{{- $name := include "ottla.name" . }}
{{- $sizes := dict }}
{{- range (include "ottla.sets" . | fromYaml).sets }}
{{- $_ := set $sizes (print $name .suffix) (int (index $.Values .key).replicas) }}
{{- end }}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ include "ottla.globalName" . }}
  labels:
    {{- include "ottla.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    namespaceSelector:
      matchLabels:
        kubernetes.io/metadata.name: {{ quote .Release.Namespace }}
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [statefulsets, statefulsets/scale]
        resourceNames: {{ keys $sizes | sortAlpha | toJson }}
  variables:
    {{- /* A Scale omits a count of 0. */}}
    - name: wanted
      expression: "has(object.spec) && has(object.spec.replicas) ? object.spec.replicas : 0"
    {{- /* A stopped cluster must come back with all its pods. */}}
    - name: needed
      expression: >-
        has(oldObject.spec) && has(oldObject.spec.replicas) && oldObject.spec.replicas > 0
        ? oldObject.spec.replicas : {{ toJson $sizes }}[request.name]
    {{- /* `ottla kubernetes resize` writes this after the decommission. A Scale has no annotations. */}}
    - name: isDecommissioned
      expression: >-
        has(oldObject.metadata.annotations) && 'ottla.io/may-shrink' in oldObject.metadata.annotations &&
        oldObject.metadata.annotations['ottla.io/may-shrink'] == string(variables.wanted) + '/' + string(oldObject.metadata.generation)
  validations:
    - expression: variables.wanted == 0 || variables.wanted >= variables.needed || variables.isDecommissioned
      reason: Forbidden
      message: >-
        this would remove Ottla nodes that may still have replicas or votes. Lower brokers.replicas or
        controllers.replicas with helm upgrade, which decommissions them first
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ include "ottla.globalName" . }}
  labels:
    {{- include "ottla.labels" . | nindent 4 }}
spec:
  policyName: {{ include "ottla.globalName" . }}
  validationActions: [Deny]
{{- end }}
