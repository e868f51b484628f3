{{- $name := include "klamm.name" . }}
{{- range list "control" "node" "rollout" }}
{{- $metadata := include "klamm.metadata" (list $ (print "-" .) .) | nindent 2 }}
---
apiVersion: v1
kind: ServiceAccount
metadata: {{- $metadata }}
  {{- if eq . "control" }}
  annotations: {{ toJson $.Values.controlPlane.serviceAccountAnnotations }}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- $metadata }}
rules:
  - {apiGroups: [""], resources: [configmaps], resourceNames: [{{ $name }}-client], verbs: [get]}
  {{- if eq . "control" }}
  - {apiGroups: [""], resources: [configmaps], resourceNames: [{{ $name }}-client], verbs: [patch]}
  - {apiGroups: [""], resources: [secrets], resourceNames: [{{ $name }}-standbys], verbs: [get, patch]}
  {{- else if eq . "rollout" }}
  - {apiGroups: [""], resources: [secrets], resourceNames: [{{ $name }}-prometheus], verbs: [get, patch]}
  - {apiGroups: [apps], resources: [statefulsets], verbs: [list]}
  - {apiGroups: [""], resources: [pods], verbs: [list]}
  - apiGroups: [""]
    resources: [pods]
    verbs: [delete]
    resourceNames:
      - {{ $name }}-guard-0
      {{- range until (int $.Values.controlPlane.replicas) }}
      - {{ $name }}-control-{{ . }}
      {{- end }}
      {{- range $zone := $.Values.zones }}
      {{- range until (int $.Values.nodes.perZone) }}
      - {{ $name }}-{{ $zone.name }}-{{ . }}
      {{- end }}
      {{- end }}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- $metadata }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-{{ . }}}
subjects: [{kind: ServiceAccount, name: {{ $name }}-{{ . }}, namespace: {{ quote $.Release.Namespace }}}]
{{- end }}
