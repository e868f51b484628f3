{{- $name := include "klamm.name" . }}
# Runs before anything changes, so an image that cannot be pulled or a missing Secret does no harm. It uses no other
# object of the new release.
apiVersion: batch/v1
kind: Job
metadata: {{- include "klamm.metadata" (list . "-check" "check") | nindent 2 }}
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels: {{- include "klamm.selector" (list . "check") | nindent 8 }}
      annotations: {{ toJson .Values.controlPlane.podAnnotations }}
    spec:
      {{- include "klamm.pod" (list . .Values.controlPlane "check") | nindent 6 }}
      automountServiceAccountToken: false
      restartPolicy: Never
      containers:
        - name: check
          {{- include "klamm.container" . | nindent 10 }}
          command: [bash, -c, {{ .Files.Get "scripts/check.sh" | replace "\r" "" | replace "$" "$$" | quote }}]
          env:
            {{- if .Values.admin.existingSecret }}
            {{- include "klamm.adminEnv" . | nindent 12 }}
            {{- end }}
            - {name: FIXED, value: {{ include "klamm.fixed" . | quote }}}
            - {name: PER_ZONE, value: "{{ .Values.nodes.perZone }}"}
            - {name: SETTINGS, value: {{ include "klamm.settings" . | replace "$" "$$" | quote }}}
          resources: {{ include "klamm.smallResources" . }}
          volumeMounts:
            - {name: client, mountPath: /client}
            - {name: tmp, mountPath: /tmp}
            {{- include "klamm.secretMounts" . | indent 12 }}
      volumes:
        - {name: client, configMap: {name: {{ $name }}-client, optional: true}}
        - {name: tmp, emptyDir: {medium: Memory}}
        {{- include "klamm.secretVolumes" . | indent 8 }}
---
apiVersion: batch/v1
kind: Job
metadata: {{- include "klamm.metadata" (list . "-rollout" "rollout") | nindent 2 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade,post-rollback
    helm.sh/hook-delete-policy: before-hook-creation
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 20
  podFailurePolicy:
    rules: [{action: FailJob, onExitCodes: {operator: In, values: [70]}}] # the status of `fail` in common.sh
  ttlSecondsAfterFinished: 3600
  template:
    metadata:
      labels: {{- include "klamm.selector" (list . "rollout") | nindent 8 }}
      annotations: {{ toJson .Values.controlPlane.podAnnotations }}
    spec:
      {{- include "klamm.pod" (list . .Values.controlPlane "rollout") | nindent 6 }}
      serviceAccountName: {{ $name }}-rollout
      restartPolicy: Never
      containers:
        - name: rollout
          {{- include "klamm.container" . | nindent 10 }}
          command: [catatonit, -g, --, sh, -c, /chart/rollout.sh && /chart/setup.sh]
          env:
            {{- include "klamm.adminEnv" . | nindent 12 }}
            - {name: ACCEPTED, value: {{ join " " .Values.acceptUnavailable | quote }}}
            - {name: SERVICE_HOST, value: {{ quote .Values.nodes.service.host }}}
            - {name: RELEASE, value: {{ quote .Release.Name }}}
            - {name: PROMETHEUS, value: {{ quote .Values.prometheus.enabled }}}
            {{- with .Values.firstCluster }}
            - {name: CLUSTER, value: {{ quote .name }}}
            - name: CLUSTER_OPTIONS
              value: >-
                --instance-type {{ .instanceType }} --client-broker {{ .clientBroker }}
                --brokers {{ mul .brokersPerZone 3 }}
                {{- if hasPrefix "kafka." .instanceType }} --volume-gib {{ .volumeGiB }}{{ end }}
            {{- end }}
          resources: {{ include "klamm.smallResources" . }}
          volumeMounts: {{- include "klamm.mounts" . | nindent 12 }}
      volumes: {{- include "klamm.volumes" . | nindent 8 }}
