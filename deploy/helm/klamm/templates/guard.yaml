{{- $name := include "klamm.name" . }}
{{- $selector := include "klamm.selector" (list . "guard") }}
# One budget covers the nodes of all zones and the guard, and lets one of these pods be unavailable. The guard is ready
# only while every node passes klamm's maintenance check, so a failed check prevents the eviction of any node.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "klamm.metadata" (list . "-nodes" "node") | nindent 2 }}
spec:
  minAvailable: {{ mul .Values.nodes.perZone (len .Values.zones) }}
  selector:
    matchLabels: {{ omit (fromYaml $selector) "app.kubernetes.io/component" | toJson }}
    matchExpressions: [{key: app.kubernetes.io/component, operator: In, values: [node, guard]}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "klamm.metadata" (list . "-guard" "guard") | nindent 2 }}
spec:
  replicas: 1
  serviceName: {{ $name }}-guard
  {{- include "klamm.replacement" . | nindent 2 }}
  selector:
    matchLabels: {{- $selector | nindent 6 }}
  template:
    metadata:
      labels: {{- $selector | nindent 8 }}
      annotations: {{ toJson .Values.controlPlane.podAnnotations }}
    spec:
      {{- include "klamm.pod" (list . .Values.controlPlane "guard") | nindent 6 }}
      serviceAccountName: {{ $name }}-node
      containers:
        - name: guard
          {{- include "klamm.container" . | nindent 10 }}
          command: [catatonit, --, /chart/guard.sh]
          env:
            {{- include "klamm.adminEnv" . | nindent 12 }}
            - {name: ACCEPTED, value: {{ join " " .Values.acceptUnavailable | quote }}}
          readinessProbe:
            exec: {command: [sh, -c, "find /tmp/safe -mmin -2 | grep -q ."]}
            periodSeconds: 3
            timeoutSeconds: 10
            failureThreshold: 1
          resources: {{ include "klamm.smallResources" . }}
          volumeMounts: {{- include "klamm.mounts" . | nindent 12 }}
      volumes: {{- include "klamm.volumes" . | nindent 8 }}
