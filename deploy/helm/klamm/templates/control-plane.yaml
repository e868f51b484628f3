{{- $name := include "klamm.name" . }}
{{- $values := .Values.controlPlane }}
{{- $selector := include "klamm.selector" (list . "control") }}
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "klamm.metadata" (list . "-control" "control") | nindent 2 }}
  annotations: {klamm/storage: {{ toJson $values.storage | quote }}}
spec:
  replicas: {{ $values.replicas }}
  serviceName: {{ $name }}-control
  {{- include "klamm.replacement" . | nindent 2 }}
  {{- include "klamm.claim" $values.storage | nindent 2 }}
  selector:
    matchLabels: {{- $selector | nindent 6 }}
  template:
    metadata:
      labels: {{- $selector | nindent 8 }}
      annotations: {{ toJson $values.podAnnotations }}
    spec:
      {{- include "klamm.pod" (list . $values "control") | nindent 6 }}
      serviceAccountName: {{ $name }}-control
      containers:
        - name: klammd
          {{- include "klamm.container" . | nindent 10 }}
          command: [catatonit, --, /chart/control.sh]
          env:
            {{- include "klamm.adminEnv" . | nindent 12 }}
            - {name: KLAMM_ENDPOINT, value: "https://localhost:8443"}
            - {name: AWS_CA_BUNDLE, value: /data/klammd/pki/ca.crt}
            - {name: FIXED, value: {{ include "klamm.fixed" . | quote }}}
            - name: SETTINGS
              value: | {{- include "klamm.settings" . | replace "$" "$$" | nindent 16 }}
          ports:
            - {name: api, containerPort: 8443}
            - {name: agents, containerPort: 8444}
          readinessProbe:
            httpGet: {scheme: HTTPS, port: api, path: /ready}
            periodSeconds: 3
            timeoutSeconds: 5
          # Only a timeout counts, because nothing listens while the pod waits for etcd or for a restore.
          livenessProbe:
            exec: {command: [sh, -c, "curl -sk --max-time 10 https://localhost:8443/health; [ $? != 28 ]"]}
            periodSeconds: 20
            timeoutSeconds: 20
            failureThreshold: 6
          resources: {{ toJson $values.resources }}
          volumeMounts:
            - {name: data, mountPath: /data}
            {{- include "klamm.mounts" . | nindent 12 }}
            {{- include "klamm.secretMounts" . | indent 12 }}
      volumes:
        {{- include "klamm.volumes" . | nindent 8 }}
        {{- include "klamm.secretVolumes" . | indent 8 }}
---
apiVersion: v1
kind: Service
metadata: {{- include "klamm.metadata" (list . "" "control") | nindent 2 }}
  annotations: {{ toJson $values.service.annotations }}
spec:
  type: {{ $values.service.type }}
  loadBalancerSourceRanges: {{ toJson $values.service.loadBalancerSourceRanges }}
  selector: {{- $selector | nindent 4 }}
  ports: [{name: api, port: 8443}]
{{- $suffixes := list "-control" }}
{{- range until (int $values.replicas) }}
{{- if $values.etcd.endpoints }}{{ $suffixes = append $suffixes (print "-control-" .) }}{{ end }}
{{- end }}
{{- range $suffixes }}
---
# For agents and the other klammds.
apiVersion: v1
kind: Service
metadata: {{- include "klamm.metadata" (list $ . "control") | nindent 2 }}
spec:
  publishNotReadyAddresses: true
  selector: {{- $selector | nindent 4 }}
    {{- if ne . "-control" }}
    statefulset.kubernetes.io/pod-name: {{ $name }}{{ . }}
    {{- end }}
  ports: [{name: api, port: 8443}, {name: agents, port: 8444}]
{{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "klamm.metadata" (list . "-control" "control") | nindent 2 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{- $selector | nindent 6 }}
