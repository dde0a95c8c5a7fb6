apiVersion: v2
name: pillarbox
description: A replicated mail store with SMTP, IMAP, POP3 and ManageSieve
type: application
# A checkout cannot know its commit. deploy/scripts/release.sh puts the versions into the packaged chart.
# The number before the + is a copy of the one in CMakeLists.txt, and a test compares them.
version: 0.6.0+checkout
appVersion: dev
kubeVersion: ">=1.30.0-0"
