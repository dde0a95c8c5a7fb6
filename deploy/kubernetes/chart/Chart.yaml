apiVersion: v2
name: pillarbox
description: A replicated mail store with SMTP, IMAP, POP3 and ManageSieve
type: application
version: 0.1.0
kubeVersion: ">=1.30.0-0"
