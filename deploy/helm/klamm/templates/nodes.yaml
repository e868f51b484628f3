{{- $name := include "klamm.name" . }}
{{- $domain := include "klamm.domain" . }}
{{- $values := .Values.nodes }}
{{- $default := eq $values.service.type "NodePort" | ternary "$(HOST_IP)" (print "{pod}." $domain) }}
{{- range $index, $zone := .Values.zones }}
{{- $selector := print (include "klamm.selector" (list $ "node")) "\nklamm/zone: " (quote $zone.name) }}
{{- $placed := mergeOverwrite (deepCopy $values) (pick $zone "nodeSelector") }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "klamm.metadata" (list $ (print "-" $zone.name) "node") | nindent 2 }}
  annotations: {klamm/storage: {{ toJson $values.storage | quote }}}
spec:
  replicas: {{ $values.perZone }}
  serviceName: {{ $name }}-{{ $zone.name }}
  {{- include "klamm.replacement" $ | nindent 2 }}
  {{- include "klamm.claim" $values.storage | nindent 2 }}
  selector:
    matchLabels: {{- $selector | nindent 6 }}
  template:
    metadata:
      labels: {{- $selector | nindent 8 }}
      annotations: {{ merge (dict "kubectl.kubernetes.io/default-container" "agent") $values.podAnnotations | toJson }}
    spec:
      {{- include "klamm.pod" (list $ $placed "node") | nindent 6 }}
      serviceAccountName: {{ $name }}-node
      terminationGracePeriodSeconds: {{ add $values.safeStopSeconds 90 }}
      initContainers:
        # Only this container has the administrator's key.
        - name: join
          {{- include "klamm.container" $ | nindent 10 }}
          command: [catatonit, --, /chart/join.sh, {{ quote $zone.name }}]
          env: {{- include "klamm.adminEnv" $ | nindent 12 }}
          resources: {{ toJson $values.resources }}
          volumeMounts:
            - {name: data, mountPath: /data}
            {{- include "klamm.mounts" $ | nindent 12 }}
      containers:
        - name: agent
          {{- include "klamm.container" $ | nindent 10 }}
          command: [catatonit, --, /chart/node.sh]
          args:
            - --server=https://{{ $name }}-control.{{ $domain }}:8444
            - --address=$(POD_IP)
            - --advertise={{ $values.service.host | default $default | replace "{pod}" "$(POD_NAME)" }}
            - --safe-stop={{ int $values.safeStopSeconds }}
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: HOST_IP, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}
            - {name: ZONE_INDEX, value: "{{ $index }}"}
            - {name: ZONES, value: "{{ len $.Values.zones }}"}
            - {name: FIRST_PORT, value: "{{ $values.firstPort }}"}
            - {name: SPAN, value: "{{ include "klamm.span" $ }}"}
            - {name: RANGES, value: "{{ include "klamm.ranges" $ }}"}
          readinessProbe:
            exec: {command: [/chart/node-ready.sh]}
            periodSeconds: 5
            timeoutSeconds: 10
            failureThreshold: 1
          resources: {{ toJson $values.resources }}
          volumeMounts:
            - {name: data, mountPath: /data}
            {{- include "klamm.mounts" $ | nindent 12 }}
      volumes: {{- include "klamm.volumes" $ | nindent 8 }}
{{- end }}
