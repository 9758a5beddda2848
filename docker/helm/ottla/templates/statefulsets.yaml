{{- $name := include "ottla.name" . }}
{{- $envKeys := include "ottla.envKeys" . | splitList " " }}
{{- range (include "ottla.sets" . | fromYaml).sets }}
{{- $set := index $.Values .key }}
{{- $isBroker := eq .role "broker" }}
{{- $external := $.Values.listeners.external }}
{{- $isExternal := and $isBroker $external.enabled }}
{{- $hasRack := and $isBroker $.Values.rack.enabled }}
{{- $selector := set (include "ottla.selector" $ | fromYaml) "app.kubernetes.io/component" .role }}
{{- /* The TLS Secrets, by their directory in /etc/tls. */}}
{{- $secrets := dict }}
{{- if $.Values.tls.interNode.enabled }}{{ $_ := set $secrets "inter-node" (include "ottla.interNodeSecret" $) }}{{ end }}
{{- if and $isBroker $.Values.listeners.internal.tls }}{{ $_ := set $secrets "internal" $.Values.tls.secretName }}{{ end }}
{{- if and $isExternal $external.tls }}{{ $_ := set $secrets "external" (include "ottla.externalSecret" $) }}{{ end }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "ottla.metadata" (list $ .suffix) | nindent 2 }}
  annotations:
    ottla.io/replicas: {{ int $set.replicas | quote }}
    ottla.io/controllers: {{ include "ottla.controllerLayout" $ | quote }}
spec:
  replicas: {{ int $set.replicas }}
  serviceName: {{ $name }}-nodes
  {{- /* No pod is ready until a majority of the controllers runs. Updates still replace one pod at a time. */}}
  podManagementPolicy: Parallel
  updateStrategy: {type: RollingUpdate}
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector:
    matchLabels:
      {{- toYaml $selector | nindent 6 }}
  {{- /* Nothing in the template may depend on the number of pods, or scaling would restart them. */}}
  template:
    metadata:
      labels:
        {{- merge (dict) $selector $set.podLabels $.Values.commonLabels | toYaml | nindent 8 }}
      annotations:
        {{- /* Each revision carries its own configuration, so a pod that an update has not reached restarts with the old one. */}}
        ottla.io/config: |
          {{- include "ottla.config" (list $ .role) | nindent 10 }}
        {{- if $isBroker }}
        {{- /* Ports and Service types are read only at startup. */}}
        ottla.io/external: {{ ternary (printf "%s/%d/%d" $external.type (int $external.port) (int $external.firstNodePort)) "none" $isExternal }}
        {{- end }}
        {{- with $set.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      serviceAccountName: {{ $name }}
      automountServiceAccountToken: {{ or $hasRack $isExternal }}
      terminationGracePeriodSeconds: {{ add $.Values.shutdown.safeToStopSeconds $.Values.shutdown.graceSeconds }}
      {{- include "ottla.podBasics" $ | nindent 6 }}
      {{- range $key, $value := pick $set "nodeSelector" "tolerations" "affinity" "priorityClassName" "topologySpreadConstraints" }}
      {{- if $value }}{{ dict $key $value | toYaml | nindent 6 }}{{ end }}
      {{- end }}
      {{- if not $set.topologySpreadConstraints }}
      topologySpreadConstraints:
        {{- range list "kubernetes.io/hostname" $.Values.rack.nodeLabel | uniq }}
        - topologyKey: {{ quote . }}
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              {{- toYaml $selector | nindent 14 }}
        {{- end }}
      {{- end }}
      containers:
        - name: ottla
          {{- include "ottla.containerBasics" $ | nindent 10 }}
          args:
            - kubernetes
            - start
            - --config=/etc/ottla/server.properties
            - --hosts=/etc/ottla/hosts
            - --pod=$(POD_NAME)
            - --domain={{ include "ottla.domain" $ }}
            - --first-id={{ .firstId }}
            - --founding-port=9090
            - --namespace={{ $.Release.Namespace }}
            - --node=$(NODE_NAME)
            {{- if $hasRack }}
            - --rack-label={{ $.Values.rack.nodeLabel }}
            {{- end }}
            {{- if $isExternal }}
            - --external-service={{ $name }}-external-{id}
            {{- if $external.advertisedHost }}
            - --external-host={{ $external.advertisedHost }}
            {{- else if eq $external.type "NodePort" }}
            - --node-address-types={{ join "," $external.nodeAddressTypes }}
            {{- end }}
            {{- end }}
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            {{- include "ottla.profileEnv" $ | nindent 12 }}
            {{- range $key := include "ottla.sizeConfig" $ | fromYaml | keys | sortAlpha }}
            {{- $variable := print "KAFKA_" (upper $key | replace "." "_") }}
            {{- if and (kindIs "invalid" (index $.Values.config $key)) (not (has $key $envKeys)) }}
            - name: {{ $variable }}
              valueFrom: {configMapKeyRef: {name: {{ $name }}-size, key: {{ $key }}}}
            {{- end }}
            {{- end }}
            {{- with include "ottla.metricsSecret" $ }}
            - name: KAFKA_OTTLA_METRICS_BEARER_TOKEN
              valueFrom: {secretKeyRef: {name: {{ . }}, key: token}}
            {{- end }}
            {{- with $.Values.extraEnv }}{{ toYaml . | nindent 12 }}{{ end }}
          {{- if and $isBroker $.Values.tieredStorage.secretName }}
          envFrom:
            - secretRef: {name: {{ quote $.Values.tieredStorage.secretName }}}
          {{- end }}
          ports:
            {{- /* The preStop hook listens here. It also reads POD_NAME and /etc/ottla/hosts. */}}
            - {name: terminating, containerPort: 9089}
            - {name: founding, containerPort: 9090}
            - {name: metrics, containerPort: 9644}
            {{- if or (not $isBroker) (not $.Values.controllers.dedicated) }}
            - {name: controller, containerPort: 9093}
            {{- end }}
            {{- if $isBroker }}
            - {name: replication, containerPort: 9091}
            - {name: internal, containerPort: 9092}
            {{- if $isExternal }}
            - {name: external, containerPort: 9094}
            {{- end }}
            {{- range $name, $endpoint := include "ottla.httpEndpoints" $ | fromJson }}
            {{- if .isEnabled }}
            - {name: {{ $name }}, containerPort: {{ .port }}}
            {{- end }}
            {{- end }}
            {{- if $.Values.console.enabled }}
            - {name: console, containerPort: 9645}
            {{- end }}
            {{- end }}
          {{- /* /livez answers during log recovery, but not while the pod waits for a load balancer or to found the cluster. */}}
          startupProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 900
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
          {{- /* Rolling updates and the disruption budget wait for this. Without a quorum, brokers must stay in the bootstrap Services. */}}
          readinessProbe:
            httpGet: {path: "/caught-up?quorum=optional", port: metrics}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 3
          lifecycle:
            preStop:
              exec:
                command:
                  - /usr/local/bin/ottla
                  - kubernetes
                  - pre-stop
                  - --domain={{ include "ottla.domain" $ }}
                  - --wait={{ int $.Values.shutdown.safeToStopSeconds }}s
                  - --port=9644
          resources:
            {{- toYaml $set.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/kafka/data}
            - {name: tmp, mountPath: /tmp}
            - {name: config, mountPath: /etc/ottla, readOnly: true}
            {{- range $dir, $_ := $secrets }}
            - {name: tls-{{ $dir }}, mountPath: /etc/tls/{{ $dir }}, readOnly: true}
            {{- end }}
            {{- with $.Values.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        - name: tmp
          emptyDir: {}
        - name: config
          projected:
            sources:
              - downwardAPI:
                  items:
                    - {path: server.properties, fieldRef: {fieldPath: "metadata.annotations['ottla.io/config']"}}
              - configMap:
                  name: {{ $name }}
                  items:
                    - {key: hosts, path: hosts}
                    - {key: profile.properties, path: profiles/node.properties}
        {{- range $dir, $secret := $secrets }}
        - name: tls-{{ $dir }}
          secret: {secretName: {{ quote $secret }}}
        {{- end }}
        {{- with $.Values.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $set.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ quote $set.storage.size }}}
{{- if $.Values.podDisruptionBudget.enabled }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "ottla.metadata" (list $ .suffix) | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- toYaml $selector | nindent 6 }}
{{- end }}
{{- end }}
