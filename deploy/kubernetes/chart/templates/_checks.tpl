{{/*
What Kubernetes would refuse when Helm has applied half of the objects, and what would cut a cluster off from its volumes or
certificates. Each helper fails with the steps to take, or prints nothing. Without a cluster, `lookup` finds nothing.
*/}}

{{/* (QUANTITY): its value as a number. */}}
{{- define "pillarbox.quantity" -}}
{{- $text := toString . -}}
{{- $number := regexFind "^[0-9]*\\.?[0-9]+([eE][-+]?[0-9]+)?" $text -}}
{{- $units := dict "" 1 "n" 1e-9 "u" 1e-6 "m" 1e-3 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "Ki" 0x400 "Mi" 0x100000 "Gi" 0x40000000 "Ti" 0x10000000000 "Pi" 0x4000000000000 -}}
{{- $unit := get $units (trimPrefix $number $text) -}}
{{- if not (and $number $unit) }}{{ fail (printf "The resource value %q is not a valid quantity. Use a value such as 500m or 2Gi." $text) }}{{ end -}}
{{- mulf $number $unit -}}
{{- end }}

{{/* (list A B): "less", "more", or nothing if the quantities are equal. */}}
{{- define "pillarbox.compare" -}}
{{- $a := include "pillarbox.quantity" (first .) | float64 -}}
{{- $b := include "pillarbox.quantity" (last .) | float64 -}}
{{- if lt $a $b }}less{{ else if gt $a $b }}more{{ end -}}
{{- end }}

{{/* (list LIVE FIELD VALUE): not empty if VALUE changes that field of the spec. An empty one leaves what the cluster has filled in. */}}
{{- define "pillarbox.changes" -}}
{{- $live := index . 0 -}}
{{- $field := index . 1 -}}
{{- if index . 2 -}}
  {{- if ne (index . 2) (get $live.spec $field) }}true{{ end -}}
{{- else -}}
  {{- range $live.metadata.managedFields -}}
    {{- if and (contains "helm" .manager) (hasKey (dig "fieldsV1" "f:spec" dict .) (print "f:" $field)) }}true{{ end -}}
  {{- end -}}
{{- end -}}
{{- end }}

{{/* (list WHAT KEY ENTRIES): no two entries have the same KEY. */}}
{{- define "pillarbox.checkUnique" -}}
{{- $seen := dict -}}
{{- range $entry := index . 2 -}}
  {{- $value := get $entry (index $ 1) | toString -}}
  {{- if hasKey $seen $value }}{{ fail (printf "%s have the %s %s. Each must have a different one." (index $ 0) (index $ 1) $value) }}{{ end -}}
  {{- if $value }}{{ $_ := set $seen $value true }}{{ end -}}
{{- end -}}
{{- end }}

{{/* (list COMPONENT SPEC): a pod with its settings. */}}
{{- define "pillarbox.checkPod" -}}
{{- $component := index . 0 -}}
{{- $pod := index . 1 -}}
{{- $containers := concat ($pod.initContainers | default list) $pod.containers -}}
{{- $volumes := concat ($pod.volumes | default list) (eq $component "storage" | ternary (list (dict "name" "data")) list) -}}
{{- $names := list -}}
{{- range $volumes }}{{ $names = append $names .name }}{{ end -}}
{{- include "pillarbox.checkUnique" (list (print "extraContainers, extraInitContainers: two containers of the " $component " pods") "name" $containers) -}}
{{- include "pillarbox.checkUnique" (list (print "extraVolumes: two volumes of the " $component " pods") "name" $volumes) -}}
{{- range $c := $containers -}}
  {{- $where := printf "the container %s of the %s pods" $c.name $component -}}
  {{- include "pillarbox.checkUnique" (list (print "extraVolumeMounts: two mounts in " $where) "mountPath" $c.volumeMounts) -}}
  {{- range $c.volumeMounts -}}
    {{- if not (has .name $names) }}{{ fail (printf "extraVolumes lacks the volume %s, which %s mounts." .name $where) }}{{ end -}}
  {{- end -}}
  {{- range $key, $limit := ($c.resources).limits -}}
    {{- $request := get ($c.resources.requests | default dict) $key | default 0 -}}
    {{- if eq (include "pillarbox.compare" (list $request $limit)) "more" -}}
      {{- fail (printf "resources: %s requests %v of %s, which is more than its limit of %v. Raise the limit too." $where $request $key $limit) -}}
    {{- end -}}
  {{- end -}}
  {{- range ($c.resources).requests }}{{ $_ := include "pillarbox.quantity" . }}{{ end -}}
  {{- $context := $c.securityContext | default dict -}}
  {{- $user := dig "runAsUser" (dig "runAsUser" 1 $pod.securityContext) $context -}}
  {{- if and (not $user) (dig "runAsNonRoot" $pod.securityContext.runAsNonRoot $context) -}}
    {{- fail (printf "securityContext: %s has runAsUser 0, so it needs runAsNonRoot: false." $where) -}}
  {{- end -}}
  {{- if and $context.privileged (not (dig "allowPrivilegeEscalation" true $context)) -}}
    {{- fail (printf "securityContext: %s is privileged, so it needs allowPrivilegeEscalation: true." $where) -}}
  {{- end -}}
{{- end -}}
{{- end }}

{{/* A pod that listens elsewhere than its Service leads may become Ready all the same. A protocol may be turned off, or kept on loopback. */}}
{{- define "pillarbox.checkListeners" -}}
{{- $ports := dict "storage" (dict "storage.listen" 2100 "storage.publish" 2101 "cluster.peer_listen" 2102) "frontend" (dict "lmtp.listen" 2424) -}}
{{- if .Values.api.enabled }}{{ $_ := set $ports "api" (dict "api.listen" 2088) }}{{ end -}}
{{- range include "pillarbox.publicPorts" . | fromYamlArray -}}
  {{- $_ := set $ports.frontend (print .name ".listen") .plain -}}
  {{- if $.Values.proxy.enabled }}{{ $_ := set $ports.frontend (print .name ".proxy_listen") .proxied }}{{ end -}}
{{- end -}}
{{- if and (include "pillarbox.hasMx" .) .Values.mx.config }}{{ $_ := set $ports "mx" $ports.frontend }}{{ end -}}
{{- range $component, $keys := $ports -}}
  {{- range $key, $port := $keys -}}
    {{- $value := get (get $.Values $component).config $key -}}
    {{- if and $value (not (regexMatch (printf `:%v\b|^(127\.|\[::1\]|localhost)` $port) (toString $value))) -}}
      {{- fail (printf "%s.config: with %s set to %v, no Service would reach the pods. The value must include *:%v." $component $key $value $port) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- end }}

{{/* One balancer cannot serve two workloads: with externalTrafficPolicy Local it sends all ports to each machine that has either. */}}
{{- define "pillarbox.checkMx" -}}
{{- $v := .Values -}}
{{- $sameName := eq (include "pillarbox.publicName" (list . "mx") | lower) (include "pillarbox.publicName" (list . "mail") | lower) -}}
{{- $address := (include "pillarbox.service" (list . "mx") | fromYaml).loadBalancerIP -}}
{{- if and $v.service.single (include "pillarbox.mxOnly" .) -}}
  {{- fail "MX frontends need an address of their own for port 25, so set service.single=false. If MX records point to the current address, set mx.migrating=true until you have changed them." -}}
{{- else if and $sameName (or (eq $v.service.type "LoadBalancer") $v.proxy.enabled $v.acme.enabled $v.certManager.issuerRef) -}}
  {{- fail "MX frontends need a name of their own, for their address and their certificate. Set service.mx.hostname. To serve port 25 from the frontends instead, set mx.enabled=false." -}}
{{- else if and $address (eq $address (get (include "pillarbox.service" (list . "mail") | fromYaml) "loadBalancerIP")) (ne (get $v.service "externalTrafficPolicy") "Cluster") -}}
  {{- fail "MX frontends need an address of their own for port 25. Set service.mx.loadBalancerIP." -}}
{{- else if and $v.tls.secretName (not (or $v.mx.tlsSecretName $v.certManager.issuerRef $v.acme.enabled)) -}}
  {{- fail "tls.secretName also needs mx.tlsSecretName, a Secret with a certificate for the MX name only. To serve port 25 from the frontends instead, set mx.enabled=false." -}}
{{- else if eq (include "pillarbox.mxTlsSecret" .) (include "pillarbox.tlsSecret" .) -}}
  {{- fail "mx.tlsSecretName names the users' certificate, but the MX frontends must not have its private key. Use a separate Secret with a certificate for the MX name only." -}}
{{- end -}}
{{- end }}

{{/* MX pods become Ready only after the nodes have restarted with their CA, so the frontends must keep port 25 until then. */}}
{{- define "pillarbox.checkMxSwitch" -}}
{{- $name := include "pillarbox.name" . -}}
{{- $frontend := lookup "apps/v1" "Deployment" .Release.Namespace (print $name "-frontend") -}}
{{- $mx := lookup "apps/v1" "Deployment" .Release.Namespace (print $name "-mx") -}}
{{- if and ($frontend.status).readyReplicas (include "pillarbox.servesSmtp" $frontend) (not ($mx.status).readyReplicas) -}}
  {{- fail "These values would close port 25, because no MX pod is Ready yet. Upgrade with --set mx.migrating=true --wait first, and then with --set mx.migrating=false." -}}
{{- end -}}
{{- end }}

{{/* A running release must not have its storage pods replaced by pods that wait for the operators' CA. */}}
{{- define "pillarbox.checkOperatorCa" -}}
{{- $secret := print (include "pillarbox.name" .) "-operator" -}}
{{- if not (hasKey ((lookup "v1" "Secret" .Release.Namespace $secret).data | default dict) "operator-ca.crt") -}}
  {{- fail (printf "The storage pods need the Secret %s with the entry operator-ca.crt. Create it as KUBERNETES-KUSTOMIZE.md describes." $secret) -}}
{{- end -}}
{{- end }}

{{/* (list . STATEFULSET): a command in the wrong namespace must not turn production into a test copy, or the reverse. */}}
{{- define "pillarbox.checkRehearsal" -}}
{{- $was := hasKey ((last .).metadata.annotations | default dict) "pillarbox/rehearsal" -}}
{{- $is := ((first .).Values.rehearsal).enabled -}}
{{- if and $is (not $was) -}}
  {{- fail "rehearsal.enabled would stop this release's backups and outgoing mail. Install the rehearsal as a new release, in another namespace." -}}
{{- else if and $was (not $is) -}}
  {{- fail "This release is a rehearsal. Without rehearsal.enabled it would write to production's buckets. For a real recovery, uninstall it, delete its storage claims, and restore again." -}}
{{- end -}}
{{- end }}

{{- define "pillarbox.checkServices" -}}
{{- $name := include "pillarbox.name" . -}}
{{- $nodePorts := list -}}
{{- $held := dict -}}
{{- range $key, $value := omit (.Values.service.mx | default dict) "hostname" -}}
  {{- if and $value $.Values.service.single (not (include "pillarbox.hasMx" $)) -}}
    {{- fail (printf "service.mx.%s has no effect with service.single, where %s-mail has all ports. Set service.%s instead." $key $name $key) -}}
  {{- end -}}
{{- end -}}
{{- range $which := list "mx" "mail" "balancer" "mx-balancer" -}}
  {{- $live := lookup "v1" "Service" $.Release.Namespace (print $name "-" $which) -}}
  {{- range ($live.spec).ports }}{{ if .nodePort }}{{ $_ := set $held (toString .nodePort) $which }}{{ end }}{{ end -}}
  {{- if or (has $which (list "mx" "mail")) (and $.Values.proxy.enabled (or (eq $which "balancer") (include "pillarbox.hasMx" $))) -}}
    {{- $s := include "pillarbox.service" (list $ $which) | fromYaml -}}
    {{- $values := hasSuffix "balancer" $which | ternary "proxy" "service" -}}
    {{- range $s.ports }}{{ $nodePorts = append $nodePorts (dict "nodePort" .nodePort "service" $which) }}{{ end -}}
    {{- range list "loadBalancerIP" "loadBalancerClass" "loadBalancerSourceRanges" -}}
      {{- if and (get $s .) (ne $s.type "LoadBalancer") }}{{ fail (printf "service: %s needs service.type=LoadBalancer." .) }}{{ end -}}
    {{- end -}}
    {{- if and $s.nodePorts (eq $s.type "ClusterIP") }}{{ fail "service: nodePorts needs service.type=NodePort or LoadBalancer." }}{{ end -}}
    {{- if and (gt (len ($s.ipFamilies | default list)) 1) (not (hasSuffix "DualStack" ($s.ipFamilyPolicy | default ""))) -}}
      {{- fail (printf "%s: two ipFamilies need the ipFamilyPolicy PreferDualStack or RequireDualStack." $values) -}}
    {{- end -}}
    {{- $anew := printf "Run `kubectl -n %s delete service %s-%s`, and upgrade at once. The Service may get another address." $.Release.Namespace $name $which -}}
    {{- if and $live (eq $s.type "LoadBalancer") (eq ($live.spec.type | default "") $s.type) (include "pillarbox.changes" (list $live "loadBalancerClass" $s.loadBalancerClass)) -}}
      {{- fail (printf "%s: a Service's loadBalancerClass cannot be changed. Keep it with %s.loadBalancerClass=%q, or replace the Service. %s" $values $values ($live.spec.loadBalancerClass | default "") $anew) -}}
    {{- end -}}
    {{- if and $s.ipFamilies ($live.spec).ipFamilies (ne (first $s.ipFamilies) (first $live.spec.ipFamilies)) -}}
      {{- fail (printf "%s: the first of a Service's ipFamilies cannot be changed. %s" $values $anew) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- include "pillarbox.checkUnique" (list "service, proxy: two ports" "nodePort" $nodePorts) -}}
{{- range $nodePorts -}}
  {{- $holder := get $held (toString .nodePort) -}}
  {{- if and $holder (ne $holder .service) -}}
    {{- fail (printf "nodePorts: the Service %s-%s has the node port %v. Release the port in one upgrade, and assign it to %s-%s in the next." $name $holder .nodePort $name .service) -}}
  {{- end -}}
{{- end -}}
{{- end }}

{{/* (list . STATEFULSET): the StatefulSet's claim template cannot be changed. */}}
{{- define "pillarbox.checkVolumes" -}}
{{- $ := index . 0 -}}
{{- $live := index . 1 -}}
{{- $claim := (first $live.spec.volumeClaimTemplates).spec -}}
{{- $size := $claim.resources.requests.storage -}}
{{- $class := $claim.storageClassName | default "" -}}
{{- $wanted := $.Values.storage -}}
{{- $change := include "pillarbox.compare" (list $wanted.size $size) -}}
{{- $kubectl := print "kubectl -n " $.Release.Namespace -}}
{{- $again := printf "    %s delete statefulset %s --cascade=orphan\n    repeat this upgrade, with --set storage.replicas=%v" $kubectl $live.metadata.name $live.spec.replicas -}}
{{- if or (ne $class $wanted.storageClass) (eq $change "less") -}}
  {{- fail (printf "The volumes have storage.size=%s and storage.storageClass=%q, and can neither shrink nor change their class. Keep these values, or replace the volumes as follows, which does not interrupt mail:\n%s\n    then delete one pod's claim and that pod, wait until the new pod is Ready, and repeat for each other pod (KUBERNETES-PLATFORM.md, \"Other volumes\")" $size $class $again) -}}
{{- else if $change -}}
  {{- $patch := printf "%s get pvc -l app.kubernetes.io/instance=%s,app.kubernetes.io/component=storage -o name | xargs %s patch -p '{\"spec\":{\"resources\":{\"requests\":{\"storage\":%q}}}}'" $kubectl $.Release.Name $kubectl $wanted.size -}}
  {{- fail (printf "storage.size is %s, and Helm cannot grow the volumes. Grow them with these steps, which do not interrupt mail:\n    %s\n%s" $size $patch $again) -}}
{{- end -}}
{{- end }}

{{/* A release that has volumes under another name would found an empty cluster beside them. */}}
{{- define "pillarbox.checkName" -}}
{{- $names := list -}}
{{- range (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "").items -}}
  {{- $labels := .metadata.labels | default dict -}}
  {{- if and (eq (get $labels "app.kubernetes.io/instance") $.Release.Name) (eq (get $labels "app.kubernetes.io/name") "pillarbox") (regexMatch "^data-.+-storage-[0-9]+$" .metadata.name) -}}
    {{- $names = append $names (regexReplaceAll "^data-(.+)-storage-[0-9]+$" .metadata.name "${1}") -}}
  {{- end -}}
{{- end -}}
{{- if and $names (not (has (include "pillarbox.name" .) $names)) -}}
  {{- fail (printf "This release's mail is in the claims data-%s-storage-N, and under another name the release would start empty. Set fullnameOverride=%s. To use another name, restore a backup into a second release." (first $names) (first $names)) -}}
{{- end -}}
{{- end }}

{{/* (list . VALUE SECRET KEY): the Secret has that key. One that is not there may still come, as from extraObjects. */}}
{{- define "pillarbox.checkSecret" -}}
{{- with and (index . 2) (lookup "v1" "Secret" (first .).Release.Namespace (index . 2)) -}}
  {{- if not (hasKey (.data | default dict) (last $)) }}{{ fail (printf "%s: the Secret %s has no entry named %s." (index $ 1) .metadata.name (last $)) }}{{ end -}}
{{- end -}}
{{- end }}

{{/* (list VALUE URL) */}}
{{- define "pillarbox.checkBucketUrl" -}}
{{- if not (regexMatch `^https?://[^/@?#\s]+/[-.\w]+(/[^/?#\s]+)*/?$` (last .)) -}}
  {{- fail (printf "%s.url must have the form https://ENDPOINT/BUCKET/PREFIX, without credentials. AWS's endpoint is s3.REGION.amazonaws.com." (first .)) -}}
{{- end -}}
{{- end }}

{{- define "pillarbox.checkBuckets" -}}
{{- $backup := .Values.backup -}}
{{- include "pillarbox.checkSecret" (list . "backup.keySecretName" $backup.keySecretName "key") -}}
{{- if and ($backup.tools).enabled (not (or $backup.enabled $backup.existingClaim ($backup.bucket).url)) -}}
  {{- fail "backup.tools.enabled needs backup.enabled, backup.existingClaim or backup.bucket.url." -}}
{{- end -}}
{{- range $which := list "backup" "restore" -}}
  {{- $own := get $.Values $which -}}
  {{- with ($own.bucket).url -}}
    {{- include "pillarbox.checkBucketUrl" (list (print $which ".bucket") .) -}}
    {{- if $own.existingClaim -}}
      {{- fail (printf "%s.bucket.url and %[1]s.existingClaim cannot both be set. Clear one of them; the claim will not be deleted. To back up to a bucket and restore from a claim, set backup.bucket.url and restore.existingClaim." $which) -}}
    {{- else if not (or $own.bucket.secretName ($backup.bucket).secretName) -}}
      {{- fail (printf "%s.bucket.url needs %[1]s.bucket.secretName, a Secret with the bucket's credentials." $which) -}}
    {{- else if not $backup.keySecretName -}}
      {{- fail (printf "%s.bucket.url needs backup.keySecretName, because a backup in a bucket is always encrypted. The chart does not generate the key, because you must keep a copy outside the cluster." $which) -}}
    {{- end -}}
  {{- end -}}
  {{- with ($own.bucket).secretName -}}
    {{- if not (or $own.bucket.url ($backup.bucket).url) }}{{ fail (printf "%s.bucket.secretName has no effect without %[1]s.bucket.url. Set both, or neither." $which) }}{{ end -}}
    {{- include "pillarbox.checkSecret" (list $ (print $which ".bucket.secretName") . "credentials") -}}
  {{- end -}}
{{- end -}}
{{- end }}

{{- define "pillarbox.checkStandbySite" -}}
{{- if not (.Values.backup.bucket).url -}}
  {{- fail "standbySite.enabled needs backup.bucket.url, the bucket into which the primary site backs up." -}}
{{- else if (.Values.rehearsal).enabled -}}
  {{- fail "standbySite.enabled and rehearsal.enabled cannot both be set. To test a standby site, use `ctl cluster promote --drill`." -}}
{{- else if .Values.restore.enabled -}}
  {{- fail "standbySite.enabled and restore.enabled cannot both be set. A standby site loads the backup by itself. After a promotion, set standbySite.enabled=false." -}}
{{- else if and (lookup "batch/v1" "CronJob" .Release.Namespace (print (include "pillarbox.name" .) "-backup")) (not (include "pillarbox.stillFollows" .)) -}}
  {{- fail "standbySite.enabled would stop this release's backups. If this is a standby site that was never promoted, use `helm rollback` to return to its last revision with that value. Otherwise install the standby site as a new release, with new volumes." -}}
{{- end -}}
{{- include "pillarbox.checkSecret" (list . "standbySite.readSecretName" .Values.standbySite.readSecretName "credentials") -}}
{{- end }}

{{/* A forbidden `lookup` fails. So the class is read only if other values need rights beyond the namespace too. */}}
{{- define "pillarbox.checkBackupClaim" -}}
{{- $readsClass := or (.Values.rbac).readNodes (eq .Values.storage.spreadByZone "auto") -}}
{{- $name := include "pillarbox.backupClaim" . -}}
{{- with lookup "v1" "PersistentVolumeClaim" .Release.Namespace $name -}}
  {{- $size := .spec.resources.requests.storage -}}
  {{- $class := .spec.storageClassName | default "" -}}
  {{- $change := include "pillarbox.compare" (list $.Values.backup.size $size) -}}
  {{- $other := printf "Keep backup.size=%s and backup.storageClass=%q, or create another claim and name it in backup.existingClaim. The claim %s and its backups will be kept." $size $class $name -}}
  {{- if or (eq $change "less") (include "pillarbox.changes" (list . "storageClassName" $.Values.backup.storageClass)) -}}
    {{- fail (printf "The claim %s can neither shrink nor change its class. %s" $name $other) -}}
  {{- else if and $change (not (and $class (eq ((.status).phase | default "") "Bound") (or (not $readsClass) (lookup "storage.k8s.io/v1" "StorageClass" "" $class).allowVolumeExpansion))) -}}
    {{- fail (printf "The claim %s can grow only when it is bound and its storage class allows volume expansion. %s" $name $other) -}}
  {{- end -}}
{{- end -}}
{{- end }}

{{/* (list . STATEFULSET): pods with the certificates of other CAs cannot talk to those that run. */}}
{{- define "pillarbox.checkIssuer" -}}
{{- $ := index . 0 -}}
{{- $live := index . 1 -}}
{{- $name := include "pillarbox.name" $ -}}
{{- $kubectl := print "kubectl -n " $.Release.Namespace -}}
{{- $annotations := dig "metadata" "annotations" dict (lookup "v1" "Secret" $.Release.Namespace (print $name "-node")) -}}
{{- if not (hasKey $annotations "pillarbox/issued-for") -}}
{{- else if $.Values.certManager.enabled -}}
  {{- if $live.spec.replicas -}}
    {{- fail (printf "Turning on certManager.enabled replaces the CAs, so the processes cannot be switched one by one. Follow these steps, during which mail is delayed:\n    %s scale statefulset %s --replicas=0\n    repeat this upgrade\n    %s scale statefulset %s --replicas=%v" $kubectl $live.metadata.name $kubectl $live.metadata.name $live.spec.replicas) -}}
  {{- end -}}
{{- else if and (not $.Values.certificates.generate) (not (hasKey $annotations "helm.sh/resource-policy")) -}}
  {{- fail (printf "With certificates.generate=false Helm would delete the Secrets that the pods need. First tell Helm to keep them:\n    %s annotate secret -l app.kubernetes.io/instance=%s helm.sh/resource-policy=keep" $kubectl $.Release.Name) -}}
{{- end -}}
{{- end }}

{{/* (list . STATEFULSET): Kubernetes gives a volume's files to the pod only when fsGroup has changed. */}}
{{- define "pillarbox.checkOwner" -}}
{{- $ids := list -}}
{{- range list (last .) (include "pillarbox.withSettings" (list (first .) "storage" (include "pillarbox.storage" (first .))) | fromYaml) -}}
  {{- $pod := .spec.template.spec -}}
  {{- $user := (first $pod.containers).securityContext.runAsUser | default $pod.securityContext.runAsUser -}}
  {{- $ids = append $ids (dict "user" (int $user) "group" (int $pod.securityContext.fsGroup)) -}}
{{- end -}}
{{- $was := first $ids -}}
{{- $is := last $ids -}}
{{- if and $was.user $is.user (ne $was.user $is.user) (eq $was.group $is.group) -}}
  {{- fail (printf "The files on the volumes belong to user %d, and runAsUser %d could not read them. Change podSecurityContext.fsGroup in the same upgrade." $was.user $is.user) -}}
{{- end -}}
{{- end }}
