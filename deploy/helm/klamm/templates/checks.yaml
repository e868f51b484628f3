{{- /* Refuses combinations of values that the schema cannot express. It renders nothing. */}}
{{- $name := include "klamm.name" . }}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,42}$" $name) }}
  {{- fail "the release name must start with a letter, and have at most 37 letters, digits and hyphens" }}
{{- end }}
{{- $taken := list "control" "guard" }}
{{- range .Values.zones }}
  {{- if has .name $taken }}{{ fail (print "zones: the name " .name " is reserved or repeated") }}{{ end }}
  {{- $taken = append $taken .name }}
  {{- if gt (len (print $name "-" .name)) 52 }}
    {{- fail (print $name "-" .name " has more than 52 characters; shorten the release name") }}
  {{- end }}
{{- end }}
{{- with .Values.controlPlane }}
  {{- if and (or (gt (int .replicas) 1) .etcd.tlsSecret) (not .etcd.endpoints) }}
    {{- fail "controlPlane.etcd.endpoints is required with several replicas or with etcd.tlsSecret" }}
  {{- end }}
{{- end }}
{{- with .Values.nodes.service }}
  {{- if and (eq .type "LoadBalancer") (not (contains "{pod}" .host)) }}
    {{- fail "nodes.service.host must contain {pod}, because each pod has its own load balancer" }}
  {{- end }}
  {{- $ranges := include "klamm.ranges" $ | int64 }}
  {{- $sharesHost := or (eq .type "NodePort") (and .host (not (contains "{pod}" .host))) }}
  {{- if and $sharesHost (gt (mul $.Values.nodes.perZone (len $.Values.zones)) $ranges) }}
    {{- fail (print "nodes.perZone: the ports from nodes.firstPort to 32767 are enough for " $ranges " nodes") }}
  {{- end }}
{{- end }}
{{- if and .Values.prometheus.scrapeConfigs (not .Values.prometheus.enabled) }}
  {{- fail "prometheus.scrapeConfigs requires prometheus.enabled" }}
{{- end }}
{{- range $key, $suffix := dict "controlPlane" "control" "nodes" (first .Values.zones).name }}
  {{- $set := lookup "apps/v1" "StatefulSet" $.Release.Namespace (print $name "-" $suffix) }}
  {{- $before := dig "metadata" "annotations" "klamm/storage" "" $set }}
  {{- if and $before (ne $before (toJson (get $.Values $key).storage)) }}
    {{- fail (print $key ".storage must stay " $before ". Expand the claims instead. To start over, uninstall the release and delete its claims.") }}
  {{- end }}
{{- end }}
