{{- /* Makes no object: see _checks.tpl. */ -}}
{{- include "pillarbox.checkServices" . -}}
{{- include "pillarbox.checkListeners" . -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (print (include "pillarbox.name" .) "-storage") -}}
  {{- include "pillarbox.checkVolumes" (list $ .) -}}
  {{- include "pillarbox.checkIssuer" (list $ .) -}}
  {{- include "pillarbox.checkOwner" (list $ .) -}}
  {{- $claim := include "pillarbox.backupClaim" $ -}}
  {{- if and $.Values.restore.enabled (not $.Values.backup.enabled) (not $.Values.backup.existingClaim) (not (lookup "v1" "PersistentVolumeClaim" $.Release.Namespace $claim)) -}}
    {{- fail (printf "restore.enabled reads the claim %s, which is not there. Name the claim with the backups in backup.existingClaim." $claim) -}}
  {{- end -}}
{{- else -}}
  {{- include "pillarbox.checkName" . -}}
{{- end -}}
{{- if and .Values.backup.enabled (not .Values.backup.existingClaim) }}{{ include "pillarbox.checkBackupClaim" . }}{{ end -}}
{{- range concat (.Values.topologySpreadConstraints | default list) (.Values.storage.topologySpreadConstraints | default list) -}}
  {{- if eq .topologyKey "topology.kubernetes.io/zone" -}}
    {{- fail "topologySpreadConstraints: storage.spreadByZone spreads the storage pods over zones. Set a constraint on zones for the other workloads only." -}}
  {{- end -}}
{{- end -}}
{{- if (.Values.ldap).enabled -}}
  {{- with lookup "v1" "Secret" .Release.Namespace .Values.ldap.secretName -}}
    {{- if not (hasKey (.data | default dict) "ldap.yaml") }}{{ fail (printf "ldap.secretName: the Secret %s lacks the key ldap.yaml." .metadata.name) }}{{ end -}}
  {{- end -}}
{{- end -}}
