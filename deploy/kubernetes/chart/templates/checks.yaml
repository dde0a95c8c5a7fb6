{{- /* Makes no object: see _checks.tpl. */ -}}
{{- if include "pillarbox.hasMx" . }}{{ include "pillarbox.checkMx" . }}{{ end -}}
{{- if include "pillarbox.mxOnly" . }}{{ include "pillarbox.checkMxSwitch" . }}{{ end -}}
{{- include "pillarbox.checkServices" . -}}
{{- include "pillarbox.checkListeners" . -}}
{{- include "pillarbox.checkBuckets" . -}}
{{- include "pillarbox.checkArchive" . -}}
{{- if (.Values.standbySite).enabled }}{{ include "pillarbox.checkStandbySite" . }}{{ end -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (print (include "pillarbox.name" .) "-storage") -}}
  {{- include "pillarbox.checkRehearsal" (list $ .) -}}
  {{- include "pillarbox.checkVolumes" (list $ .) -}}
  {{- include "pillarbox.checkIssuer" (list $ .) -}}
  {{- if not (or $.Values.certificates.generate $.Values.certManager.enabled) }}{{ include "pillarbox.checkOperatorCa" $ }}{{ end -}}
  {{- include "pillarbox.checkOwner" (list $ .) -}}
  {{- $claim := (include "pillarbox.backupPlace" (list $ "restore") | fromYaml).claim -}}
  {{- if and $.Values.restore.enabled $claim (not (or $.Values.backup.enabled $.Values.backup.existingClaim $.Values.restore.existingClaim)) (not (lookup "v1" "PersistentVolumeClaim" $.Release.Namespace $claim)) -}}
    {{- fail (printf "restore.enabled reads the claim %s, which does not exist. Set backup.existingClaim to the claim that holds the backups, or backup.bucket.url to their bucket." $claim) -}}
  {{- end -}}
{{- else -}}
  {{- include "pillarbox.checkName" . -}}
{{- end -}}
{{- if and .Values.backup.enabled (not (or .Values.backup.existingClaim (.Values.backup.bucket).url)) }}{{ include "pillarbox.checkBackupClaim" . }}{{ end -}}
{{- range concat (.Values.topologySpreadConstraints | default list) (.Values.storage.topologySpreadConstraints | default list) -}}
  {{- if eq .topologyKey "topology.kubernetes.io/zone" -}}
    {{- fail "topologySpreadConstraints: storage.spreadByZone spreads the storage pods over zones. Set a constraint on zones for the other workloads only." -}}
  {{- end -}}
{{- end -}}
{{- if (.Values.ldap).enabled -}}
  {{- include "pillarbox.checkSecret" (list . "ldap.secretName" .Values.ldap.secretName "ldap.yaml") -}}
{{- end -}}
