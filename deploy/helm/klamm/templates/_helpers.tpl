{{/* The prefix of all object names. */}}
{{- define "klamm.name" -}}
{{ .Release.Name }}{{ if not (contains "klamm" .Release.Name) }}-klamm{{ end }}
{{- end }}

{{- define "klamm.domain" -}}
{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "klamm.api" -}}
{{ include "klamm.name" . }}.{{ include "klamm.domain" . }}:8443
{{- end }}

{{- define "klamm.adminSecret" -}}
{{ .Values.admin.existingSecret | default (print (include "klamm.name" .) "-admin") }}
{{- end }}

{{/* The number of ports of one node, and the number of such ranges below the kernel's ephemeral ports. */}}
{{- define "klamm.span" }}{{ mul .Values.nodes.maxProcesses 16 }}{{ end }}
{{- define "klamm.ranges" }}{{ div (sub 32768 .Values.nodes.firstPort) (include "klamm.span" .) }}{{ end }}

{{/* The values that cannot change. klammd's volume records them. */}}
{{- define "klamm.fixed" -}}
{{- $zones := list }}
{{- range .Values.zones }}{{ $zones = append $zones .name }}{{ end -}}
region={{ .Values.region }} accountId={{ .Values.accountId }} zones={{ join "," $zones }}
{{- with .Values.nodes }} nodes.firstPort={{ .firstPort }} nodes.maxProcesses={{ .maxProcesses }}{{ end }}
{{- end }}

{{/* The arguments are the root and the component. */}}
{{- define "klamm.selector" -}}
app.kubernetes.io/name: klamm
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{/* The arguments are the root, the suffix of the name, and the component. */}}
{{- define "klamm.metadata" -}}
name: {{ include "klamm.name" (first .) }}{{ index . 1 }}
namespace: {{ (first .).Release.Namespace | quote }}
labels:
  {{- include "klamm.selector" . | nindent 2 }}
{{- end }}

{{/* The common part of a pod. The arguments are the root, the pod's values, and the component. */}}
{{- define "klamm.pod" -}}
{{- $root := first . }}{{ $values := index . 1 -}}
enableServiceLinks: false
securityContext: {{ toJson $root.Values.podSecurityContext }}
imagePullSecrets: [{{ range $root.Values.image.pullSecrets }}{name: {{ quote . }}},{{ end }}]
nodeSelector: {{ toJson $values.nodeSelector }}
tolerations: {{ toJson $values.tolerations }}
priorityClassName: {{ quote $values.priorityClassName }}
{{- if $values.affinity }}
{{- /* A rule that separates the klammds would leave no machine for the other pods. */}}
affinity: {{ has (last .) (list "node" "control") | ternary $values.affinity (pick $values.affinity "nodeAffinity") | toJson }}
{{- else }}
affinity:
  podAntiAffinity:
    preferredDuringSchedulingIgnoredDuringExecution:
      {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
      - weight: 100
        podAffinityTerm:
          topologyKey: {{ . }}
          labelSelector:
            matchLabels: {{- include "klamm.selector" $ | nindent 14 }}
      {{- end }}
{{- end }}
{{- end }}

{{- define "klamm.container" -}}
image: {{ print .Values.image.repository ":" (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{- define "klamm.smallResources" -}}
{requests: {cpu: 10m, memory: 32Mi}, limits: {cpu: 1, memory: 256Mi}}
{{- end }}

{{/* The variables of scripts/common.sh. */}}
{{- define "klamm.adminEnv" -}}
- {name: NAME, value: {{ include "klamm.name" . | quote }}}
- {name: DOMAIN, value: {{ include "klamm.domain" . | quote }}}
- {name: AWS_REGION, value: {{ quote .Values.region }}}
{{- range list "AWS_ACCESS_KEY_ID" "AWS_SECRET_ACCESS_KEY" }}
- {name: {{ . }}, valueFrom: {secretKeyRef: {name: {{ include "klamm.adminSecret" $ | quote }}, key: {{ . }}}}}
{{- end }}
{{- end }}

{{- define "klamm.mounts" -}}
- {name: chart, mountPath: /chart}
- {name: tmp, mountPath: /tmp}
{{- end }}

{{- define "klamm.volumes" -}}
- {name: chart, configMap: {name: {{ include "klamm.name" . }}-chart, defaultMode: 0555}}
- {name: tmp, emptyDir: {medium: Memory}}
{{- end }}

{{/* The rollout Job replaces pods. Kubernetes would replace one in every zone at once, without any check. */}}
{{- define "klamm.replacement" -}}
podManagementPolicy: Parallel
updateStrategy: {type: OnDelete}
{{- end }}

{{/* The argument is a `storage` value. */}}
{{- define "klamm.claim" -}}
volumeClaimTemplates:
  - apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {name: data}
    spec:
      accessModes: [ReadWriteOnce]
      resources: {requests: {storage: {{ .size }}}}
      {{- with .className }}
      storageClassName: {{ quote . }}
      {{- end }}
{{- end }}

{{/* The Secrets that klammd.yaml names, as volumes or as mounts. */}}
{{- define "klamm.secrets" -}}
{{- $names := list .Values.controlPlane.etcd.tlsSecret .Values.objectStore.credentialsSecret .Values.objectStore.caSecret }}
{{- concat $names .Values.controlPlane.secrets | compact | uniq | toJson }}
{{- end }}

{{- define "klamm.secretVolumes" -}}
{{- range $i, $name := include "klamm.secrets" . | fromJsonArray }}
- {name: secret-{{ $i }}, secret: {secretName: {{ quote $name }}, defaultMode: 0440}}
{{- end }}
{{- end }}

{{- define "klamm.secretMounts" -}}
{{- range $i, $name := include "klamm.secrets" . | fromJsonArray }}
- {name: secret-{{ $i }}, mountPath: /secrets/{{ $name }}}
{{- end }}
{{- end }}
