{{/* The keys of klammd.yaml that the chart sets. scripts/control.sh fills in the words between @ signs. */}}
{{- define "klamm.ownSettings" -}}
{{- $name := include "klamm.name" . }}{{ $domain := include "klamm.domain" . }}{{ $ns := .Release.Namespace }}
data_dir: /data/klammd
region: {{ quote .Values.region }}
account_id: {{ quote .Values.accountId }}
{{- $names := list $name (print $name "." $ns) (print $name "." $ns ".svc") (print $name "." $domain) }}
names: {{ concat $names (list (print $name "-control." $domain) (print "@POD@." $domain)) .Values.controlPlane.names | toJson }}
{{- /* An unprivileged pod can neither encrypt volumes nor filter connections. */}}
encryption_at_rest: "off"
enforce_security_groups: false
rest: {listen: "0.0.0.0:8443"}
agents:
  listen: 0.0.0.0:8444
  urls: ["https://{{ $name }}-control.{{ $domain }}:8444"]
  accept_unavailable: {{ toJson .Values.acceptUnavailable }}
  lost_after: never {{- /* Kubernetes brings a lost pod back under the same name. */}}
credentials: [{access_key_id: "@KEY@", secret_file: /tmp/admin-secret}]
brokers: {network: host, ports: {{ .Values.nodes.firstPort }}-32767}
vpc:
  id: vpc-1
  cidr: 100.64.0.0/16
  security_group: sg-1
  subnets:
    {{- range $i, $zone := .Values.zones }}
    - {id: subnet-{{ $zone.name }}, zone: {{ quote $zone.name }}, cidr: 100.64.{{ $i }}.0/24}
    {{- end }}
{{- with .Values.objectStore }}
{{- if or .endpoint .bucket .credentialsSecret .caSecret }}
object_store:
  endpoint: {{ required "objectStore.endpoint is required" .endpoint | quote }}
  bucket: {{ required "objectStore.bucket is required" .bucket | quote }}
  region: {{ quote .region }}
  {{- with .credentialsSecret }}
  credentials_file: /secrets/{{ . }}/credentials
  {{- end }}
  {{- with .caSecret }}
  ca_file: /secrets/{{ . }}/ca.crt
  {{- end }}
{{- end }}
{{- end }}
{{- with .Values.controlPlane.etcd }}
{{- if .endpoints }}
etcd:
  endpoints: {{ toJson .endpoints }}
  prefix: {{ quote .prefix }}
  name: "@POD@"
  address: "@POD@.{{ $domain }}"
  {{- with .tlsSecret }}
  ca_file: /secrets/{{ . }}/ca.crt
  cert_file: /secrets/{{ . }}/tls.crt
  key_file: /secrets/{{ . }}/tls.key
  {{- end }}
{{- end }}
{{- end }}
{{- end }}

{{/* klammd.yaml, with controlPlane.settings. */}}
{{- define "klamm.settings" -}}
{{- $own := include "klamm.ownSettings" . | fromYaml }}
{{- range $key, $value := .Values.controlPlane.settings }}
  {{- $section := get $own $key }}
  {{- if and (kindIs "map" $section) (kindIs "map" $value) }}
    {{- range keys $value }}
      {{- if hasKey $section . }}{{ fail (print "controlPlane.settings: the chart sets " $key "." .) }}{{ end }}
    {{- end }}
  {{- else if hasKey $own $key }}
    {{- fail (print "controlPlane.settings: the chart sets " $key) }}
  {{- end }}
{{- end }}
{{- mergeOverwrite (dict "strict_permissions" true) $own .Values.controlPlane.settings | toYaml }}
{{- end }}
