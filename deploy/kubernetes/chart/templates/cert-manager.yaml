{{- $name := include "pillarbox.name" . -}}
{{- if .Values.certManager.enabled }}
# The CA that signed a certificate decides on its rights, so each kind of caller has a root of its own.
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  {{- include "pillarbox.metadata" (list . "roots") | nindent 2 }}
spec:
  selfSigned: {}
{{- range $role := include "pillarbox.callers" . | splitList " " }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "pillarbox.metadata" (list $ (print $role "-ca")) | nindent 2 }}
spec:
  secretName: {{ $name }}-{{ $role }}-ca
  isCA: true
  commonName: Pillarbox {{ $role }} CA
  duration: 87600h
  privateKey:
    algorithm: ECDSA
    # A renewed CA with the same key still vouches for what it has signed.
    rotationPolicy: Never
  issuerRef:
    kind: Issuer
    name: {{ $name }}-roots
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  {{- include "pillarbox.metadata" (list $ (print $role "-ca")) | nindent 2 }}
spec:
  ca:
    secretName: {{ $name }}-{{ $role }}-ca
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "pillarbox.metadata" (list $ $role) | nindent 2 }}
spec:
  secretName: {{ $name }}-{{ $role }}
  commonName: {{ $role }}
  duration: 8760h
  usages: [digital signature, server auth, client auth]
  privateKey:
    algorithm: ECDSA
    rotationPolicy: Always
  issuerRef:
    kind: Issuer
    name: {{ $name }}-{{ $role }}-ca
{{- end }}
{{- end }}
{{- with .Values.certManager.issuerRef }}
---
# The certificate for users.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "pillarbox.metadata" (list $ "tls") | nindent 2 }}
spec:
  secretName: {{ include "pillarbox.tlsSecret" $ }}
  dnsNames:
    {{- concat (include "pillarbox.publicNames" $ | splitList " ") $.Values.certManager.dnsNames | uniq | toYaml | nindent 4 }}
  issuerRef:
    {{- toYaml . | nindent 4 }}
{{- if include "pillarbox.hasMx" $ }}
---
# The MX frontends have a key of their own, for their name only.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "pillarbox.metadata" (list $ "mx-tls") | nindent 2 }}
spec:
  secretName: {{ include "pillarbox.mxTlsSecret" $ }}
  dnsNames: [{{ include "pillarbox.publicName" (list $ "mx") | quote }}]
  issuerRef:
    {{- toYaml . | nindent 4 }}
{{- end }}
{{- end }}
