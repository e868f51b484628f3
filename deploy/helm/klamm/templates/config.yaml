apiVersion: v1
kind: ConfigMap
metadata: {{- include "klamm.metadata" (list . "-chart" "control") | nindent 2 }}
data:
  {{- /* A checkout on Windows may have CRLF line endings. */}}
  {{- range $path, $_ := .Files.Glob "scripts/*" }}
  {{ base $path }}: | {{- $.Files.Get $path | replace "\r" "" | nindent 4 }}
  {{- end }}
---
# klammd's pods fill in the CA certificate and the bootstrap strings.
apiVersion: v1
kind: ConfigMap
metadata: {{- include "klamm.metadata" (list . "-client" "control") | nindent 2 }}
{{- if .Values.controlPlane.etcd.endpoints }}
---
# A new standby asks for its join token here.
apiVersion: v1
kind: Secret
metadata: {{- include "klamm.metadata" (list . "-standbys" "control") | nindent 2 }}
{{- end }}
{{- if not .Values.admin.existingSecret }}
{{- $old := (lookup "v1" "Secret" .Release.Namespace (include "klamm.adminSecret" .)).data | default dict }}
---
apiVersion: v1
kind: Secret
metadata: {{- include "klamm.metadata" (list . "-admin" "control") | nindent 2 }}
  annotations: {helm.sh/resource-policy: keep}
data:
  AWS_ACCESS_KEY_ID: {{ $old.AWS_ACCESS_KEY_ID | default (print "AKIA" (randAlpha 16 | upper) | b64enc) }}
  AWS_SECRET_ACCESS_KEY: {{ $old.AWS_SECRET_ACCESS_KEY | default (randAlphaNum 40 | b64enc) }}
{{- end }}
