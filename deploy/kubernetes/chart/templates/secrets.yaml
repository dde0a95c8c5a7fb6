{{- $name := include "pillarbox.name" . -}}
{{- $serial := toString .Values.certificates.serial -}}
{{- if and .Values.certificates.generate (not .Values.certManager.enabled) }}
{{- $roles := include "pillarbox.callers" . | splitList " " }}
{{- $cas := (lookup "v1" "Secret" .Release.Namespace (print $name "-cas")).data }}
{{- if not $cas }}
  {{- if lookup "v1" "Secret" .Release.Namespace (print $name "-node") }}
    {{- fail (printf "The Secret %s-node exists, but %s-cas does not, and new CAs would prevent the processes from connecting to each other. Restore the missing Secret, or set certificates.generate=false." $name $name) }}
  {{- end }}
  {{- $cas = dict }}
{{- end }}
{{- $cas = deepCopy $cas }}
{{- $pinned := (lookup "v1" "Secret" .Release.Namespace (print $name "-pinned-cas")).data | default dict | deepCopy }}
{{- $replaced := false }}
{{- range $roles }}
  {{- $entry := print . "-ca.crt" }}
  {{- /* A CA that differs from the pinned one has come back with a rollback. */}}
  {{- if or (not (hasKey $cas $entry)) (and (hasKey $pinned $entry) (ne (get $pinned $entry) (get $cas $entry))) }}
    {{- $ca := genCAWithKey (printf "Pillarbox %s CA" .) 3650 (genPrivateKey "ecdsa") }}
    {{- $_ := set $cas $entry (b64enc $ca.Cert) }}
    {{- $_ := set $cas (print . "-ca.key") (b64enc $ca.Key) }}
    {{- if or (hasKey $pinned $entry) (lookup "v1" "Secret" $.Release.Namespace (print $name "-" .)) }}
      {{- $_ := set $pinned $entry (b64enc $ca.Cert) }}
      {{- $replaced = true }}
    {{- end }}
  {{- end }}
{{- end }}
{{- if $replaced }}
---
# The certificates of CAs that have replaced others. In the storage pods they override those of the release.
# This Secret is a hook, so `helm rollback` does not change it, and a retired CA stays refused.
apiVersion: v1
kind: Secret
metadata:
  {{- include "pillarbox.metadata" (list . "pinned-cas") | nindent 2 }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
    # It is applied after the configuration has passed its check.
    helm.sh/hook-weight: "1"
    helm.sh/hook-delete-policy: before-hook-creation
data:
  {{- toYaml $pinned | nindent 2 }}
{{- end }}
---
# The CAs of the certificates between processes. No pod mounts it, and every upgrade keeps it.
apiVersion: v1
kind: Secret
metadata:
  {{- include "pillarbox.metadata" (list . "cas") | nindent 2 }}
data:
  {{- toYaml $cas | nindent 2 }}
{{- range $role := $roles }}
{{- $ca := buildCustomCert (get $cas (print $role "-ca.crt")) (get $cas (print $role "-ca.key")) }}
{{- $leaf := genSignedCertWithKey $role nil nil 730 $ca (genPrivateKey "ecdsa") }}
{{- $data := merge (dict "tls.crt" (b64enc $leaf.Cert) "tls.key" (b64enc $leaf.Key)) (pick $cas "node-ca.crt") }}
{{- if eq $role "node" }}{{ $data = merge $data (pick $cas "frontend-ca.crt") }}{{ end }}
{{- if has $role (list "operator" "api" "mx" "relay") }}{{ $data = merge $data (pick $cas (print $role "-ca.crt")) }}{{ end }}
---
{{ include "pillarbox.issuedSecret" (list $ $role $serial ($replaced | ternary dict (include "pillarbox.keptSecret" (list $ $role $serial) | fromYaml)) $data) }}
{{- end }}
{{- end }}
{{- if .Values.certificates.generate }}
---
# With this key all frontends know a login that one of them has verified.
apiVersion: v1
kind: Secret
metadata:
  {{- include "pillarbox.metadata" (list . "login-key") | nindent 2 }}
data:
  key: {{ dig "data" "key" (randAlphaNum 64 | b64enc) (lookup "v1" "Secret" .Release.Namespace (print $name "-login-key")) }}
{{- end }}
{{- $selfSigned := dict "self-signed" "" "mx-self-signed" "" }}
{{- if include "pillarbox.selfSigned" . }}
  {{- $_ := set $selfSigned "self-signed" (include "pillarbox.publicNames" .) }}
  {{- if and (include "pillarbox.hasMx" .) (not .Values.mx.tlsSecretName) }}
    {{- $_ := set $selfSigned "mx-self-signed" (include "pillarbox.publicName" (list . "mx")) }}
  {{- end }}
{{- end }}
{{- range $suffix, $names := $selfSigned }}
{{- if $names }}
{{- $for := print $names " " $serial }}
{{- $own := genSelfSignedCertWithKey (splitList " " $names | first) nil (splitList " " $names | uniq) 730 (genPrivateKey "ecdsa") }}
{{- $data := dict "tls.crt" (b64enc $own.Cert) "tls.key" (b64enc $own.Key) }}
---
{{ include "pillarbox.issuedSecret" (list $ $suffix $for (include "pillarbox.keptSecret" (list $ $suffix $for) | fromYaml) $data) }}
{{- else }}
{{- $live := lookup "v1" "Secret" $.Release.Namespace (print $name "-" $suffix) }}
{{- if hasKey (dig "metadata" "annotations" dict $live) "pillarbox/issued-for" }}
---
# The frontends of an earlier revision mount it, and serve for as long as their successors do not start.
{{ include "pillarbox.issuedSecret" (list $ $suffix "" dict $live.data) }}
{{- end }}
{{- end }}
{{- end }}
