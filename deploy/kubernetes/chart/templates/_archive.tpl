{{/* The archive's buckets, for the storage pods and for the pods whose ctl reads them. All of this is empty without a bucket. */}}

{{/* As a list in YAML. */}}
{{- define "pillarbox.archiveBuckets" -}}
{{- $found := list -}}
{{- range list (list "bucket" "archive" "archive.") (list "secondBucket" "archive-second" "archive.second_") -}}
  {{- $own := get ($.Values.archive | default dict) (first .) | default dict -}}
  {{- if or $own.url $own.secretName -}}
    {{- $found = append $found (merge (dict "value" (print "archive." (first .)) "volume" (index . 1) "key" (last .)) $own) -}}
  {{- end -}}
{{- end -}}
{{- toYaml $found -}}
{{- end }}

{{- define "pillarbox.archiveKeys" -}}
{{- range include "pillarbox.archiveBuckets" . | fromYamlArray }}
{{ .key }}url: {{ .url | quote }}
{{ .key }}credentials_file: /etc/pillarbox/{{ .volume }}/credentials
{{- end }}
{{- end }}

{{- define "pillarbox.archiveEnv" -}}
{{- include "pillarbox.keysEnv" (include "pillarbox.archiveKeys" . | fromYaml) -}}
{{- end }}

{{/* With a subPath, new credentials would not reach a running pod. */}}
{{- define "pillarbox.archiveMounts" -}}
{{- range include "pillarbox.archiveBuckets" . | fromYamlArray }}
- name: {{ .volume }}
  mountPath: /etc/pillarbox/{{ .volume }}
  readOnly: true
{{- end }}
{{- end }}

{{- define "pillarbox.archiveVolumes" -}}
{{- range include "pillarbox.archiveBuckets" . | fromYamlArray }}
- name: {{ .volume }}
  secret:
    secretName: {{ .secretName | quote }}
    defaultMode: 288 # 0440: the group is fsGroup
{{- end }}
{{- end }}

{{/* The default request grows by archive.cache and the archiver's packs. It is recognized by its value, and must stay below the limit. */}}
{{- define "pillarbox.storageResources" -}}
{{- $resources := deepCopy .Values.storage.resources -}}
{{- if and ((.Values.archive).bucket).url (eq (toString ($resources.requests).memory) "1Gi") (eq (toString ($resources.limits).memory) "4Gi") -}}
  {{- $_ := set $resources.requests "memory" "1600Mi" -}}
{{- end -}}
{{- toYaml $resources -}}
{{- end }}

{{- define "pillarbox.checkArchive" -}}
{{- range include "pillarbox.archiveBuckets" . | fromYamlArray -}}
  {{- if not (and .url .secretName) -}}
    {{- fail (printf "%s.url and %[1]s.secretName must be set together. Set both, or neither." .value) -}}
  {{- end -}}
  {{- include "pillarbox.checkBucketUrl" (list .value .url) -}}
  {{- include "pillarbox.checkSecret" (list $ (print .value ".secretName") .secretName "credentials") -}}
{{- end -}}
{{- with ((.Values.archive).secondBucket).url -}}
  {{- if eq . (($.Values.archive.bucket).url | default .) }}{{ fail "archive.secondBucket requires archive.bucket to be set, and the two must be different buckets." }}{{ end -}}
{{- end -}}
{{- end }}
