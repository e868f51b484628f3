{{- /* Unlike a pod's DNS record, the address of a Service is not outdated by a restart of the pod. */}}
{{- $service := .Values.nodes.service }}
{{- /* The client listeners within a block of 16 ports (controlplane/fleet/network/seats.c). The multi-VPC and public
       listeners are not exposed, because load balancers limit the number of ports. */}}
{{- $offsets := eq $service.type "ClusterIP" | ternary (list 0 2 4 5 8 9 10 11 12 13) (list 0 2 4 5) }}
{{- range $index, $zone := .Values.zones }}
{{- range $ordinal := until (int $.Values.nodes.perZone) }}
{{- $suffix := printf "-%s-%d" $zone.name $ordinal }}
{{- $pod := print (include "klamm.name" $) $suffix }}
{{- /* scripts/node.sh computes the same range. */}}
{{- $range := mod (add (mul $ordinal (len $.Values.zones)) $index) (include "klamm.ranges" $) }}
{{- $first := add $.Values.nodes.firstPort (mul $range (include "klamm.span" $)) }}
---
apiVersion: v1
kind: Service
metadata: {{- include "klamm.metadata" (list $ $suffix "node") | nindent 2 }}
  annotations: {{ toJson $service.annotations | replace "{pod}" $pod }}
spec:
  type: {{ $service.type }}
  loadBalancerSourceRanges: {{ toJson $service.loadBalancerSourceRanges }}
  # A pod that is terminating, or in which another broker is catching up, still serves clients.
  publishNotReadyAddresses: true
  selector: {statefulset.kubernetes.io/pod-name: {{ $pod }}}
  ports:
    {{- range $block := until (int $.Values.nodes.maxProcesses) }}
    {{- range $offsets }}
    {{- $port := add $first (mul $block 16) . }}
    - {name: tcp-{{ $port }}, port: {{ $port }}{{ if eq $service.type "NodePort" }}, nodePort: {{ $port }}{{ end }}}
    {{- end }}
    {{- end }}
{{- end }}
{{- end }}
