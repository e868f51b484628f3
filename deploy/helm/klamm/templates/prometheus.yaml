{{- $name := include "klamm.name" . }}
{{- if .Values.prometheus.enabled }}
# The rollout Job fills in the key `token`.
apiVersion: v1
kind: Secret
metadata: {{- include "klamm.metadata" (list . "-prometheus" "control") | nindent 2 }}
{{- end }}
{{- define "klamm.scrapeAccess" -}}
authorization: {credentials: {name: {{ . }}-prometheus, key: token}}
tlsConfig: {ca: {configMap: {name: {{ . }}-client, key: ca.crt}}}
{{- end }}
{{- if .Values.prometheus.scrapeConfigs }}
{{- range $kind, $job := dict "control" "klammd" "kafka" "klamm-kafka" "nodes" "klamm-nodes" }}
---
apiVersion: monitoring.coreos.com/v1alpha1
kind: ScrapeConfig
metadata:
  name: {{ $name }}-{{ $kind }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ toJson $.Values.prometheus.labels }}
spec:
  # The alert rules and the dashboard select series by these job names.
  relabelings: [{action: replace, targetLabel: job, replacement: {{ $job }}}]
  {{- if eq $kind "control" }}
  scheme: HTTPS
  staticConfigs: [{targets: [{{ include "klamm.api" $ | quote }}]}]
  {{- include "klamm.scrapeAccess" $name | nindent 2 }}
  {{- else }}
  httpSDConfigs:
    - url: https://{{ include "klamm.api" $ }}/metrics/targets/{{ $kind }}
      refreshInterval: 30s
      {{- include "klamm.scrapeAccess" $name | nindent 6 }}
  {{- end }}
{{- end }}
{{- end }}
