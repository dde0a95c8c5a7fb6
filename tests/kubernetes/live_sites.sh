# The steps of live.sh that need a bucket: backups, the archive, copies and a standby site. live.sh reads this file.
# shellcheck shell=bash disable=SC2154,SC2034 # the variables are those of live.sh

at() { local namespace=$1; "${@:2}"; } # at NAMESPACE COMMAND...
ctl_in() { k exec "deployment/pillarbox-$1" -- /usr/bin/pillarbox ctl --node tcp://pillarbox-storage:2100 "${@:2}" </dev/null; }
mail_address() { field service/pillarbox-mail .spec.clusterIP; }
backup_url() { field cronjob/pillarbox-backup '.spec.jobTemplate.spec.template.spec.containers[0].args[5]'; }
new_prefix() { echo "${bucket%/}/$(field "namespace/$namespace" .metadata.uid)"; }
chains() { ctl_in backup-tools backup verify "$(backup_url)" | grep -oE '[0-9]{8}T[0-9]{6}Z' | sort -u; }

secret_copy() { # secret_copy NAMESPACE NAME [NEW-NAME]: copies that Secret into the current namespace
  k create -f - <<<"{\"apiVersion\": \"v1\", \"kind\": \"Secret\", \"metadata\": {\"name\": \"${3:-$2}\"}, \"data\": $(at "$1" field "secret/$2" .data)}"
}

bucket_secrets() {
  local name
  k create secret generic pillarbox-backup-key --from-literal="key=$(openssl rand -hex 32)"
  for name in bucket archive; do
    k create secret generic "pillarbox-$name" ${bucket_ca:+"--from-file=ca.crt=$bucket_ca"} \
      --from-file=credentials=<(cat "$bucket_credentials"; printf '\n%s\n' "${bucket_ca:+ca_bundle = /etc/pillarbox/$name/ca.crt}")
  done
}

attachment_archive() {
  ctl archive claim </dev/null
  load attach "$(mail_address)"
  ctl archive run </dev/null # Its counts omit the work of a shard's former leader, and the leaders of a new cluster still move.
  ctl archive status </dev/null | grep '^packs[[:space:]][1-9]' || die "the attachment was not archived"
}

bucket_enable() { # The steps start each backup themselves, because two runs into a bucket must not overlap.
  if k get deployment/pillarbox-backup-tools >/dev/null 2>&1; then return; fi
  bucket_secrets
  release --wait --timeout 15m --set backup.enabled=true,backup.verify.enabled=true,backup.tools.enabled=true --set 'backup.schedule=0 0 29 2 *' \
    --set "backup.keySecretName=pillarbox-backup-key,backup.bucket.secretName=pillarbox-bucket,backup.bucket.url=$(new_prefix)/backups" \
    --set "archive.bucket.secretName=pillarbox-archive,archive.bucket.url=$(new_prefix)/archive" --set 'storage.config.archive\.settle=2s'
  await_whole 3
  attachment_archive
}

bucket_backup() {
  back_up
  await_mail
  back_up
  job_run verify >"$work/verified"
  grep 'archive packs: [1-9][0-9]* needed, 0 unreadable, 0 not checked' "$work/verified" || die "the archive was not verified: $(cat "$work/verified")"
  await 60 "the archived attachment is read" load attachment "$mail"
}

site_install() { # site_install NAMESPACE HELM-OPTION...: installs a second release with the values and Secrets of the first
  local first=$namespace namespace=$1 name
  at "$first" helm_run get values pillarbox -o yaml >"$work/production.yaml"
  namespace_make
  second=$namespace
  for name in backup-key bucket archive; do secret_copy "$first" "pillarbox-$name"; done
  release -f "$work/production.yaml" --timeout 15m "${@:2}"
}

site_delete() { at "$second" namespace_remove 300; }

site_verify() { # site_verify STEP: the site has all accepted mail, and the archived attachment
  mail=$(mail_address)
  verify_mail "$1" "$wait_max_s"
  await 60 "the archived attachment is read" load attachment "$mail"
}

restore_begin() {
  volumes_delete
  release --set restore.enabled=true
  k scale statefulset/pillarbox-storage --replicas=3
}

# --- copies ---

rehearsal() {
  local before
  under_load before-copy true
  back_up
  before=$(chains)
  refused "would stop this release's backups" --set rehearsal.enabled=true
  site_install "$namespace-copy" --set restore.enabled=true,rehearsal.enabled=true --wait --wait-for-jobs
  at "$second" site_verify rehearsed
  is '' at "$second" k get cronjobs -o name || die "the rehearsal has a CronJob"
  fails at "$second" ctl archive claim </dev/null || die "the rehearsal has claimed the archive"
  under_load after-copy site_delete
  back_up
  is "$before" chains || die "the rehearsal has changed production's chains"
  restore_begin
  restore_finish
  ctl archive claim --force </dev/null
  site_verify rehearsal
}

undeclared_copy() { # The operator forgets rehearsal.enabled, so the copy backs up into production's prefix.
  local chain
  back_up
  chain=$(chains | tail -n 1)
  site_install "$namespace-copy" --set restore.enabled=true --wait --wait-for-jobs
  at "$second" back_up
  under_load after-copy site_delete
  back_up
  restore_begin
  await 300 "the restore fails" is_not '' k get pods -l app.kubernetes.io/component=restore --field-selector status.phase=Failed -o name
  await 60 "the restore lists production's chain" has_logged restore "$chain"
  release --set "restore.chain=$chain"
  restore_finish
  ctl archive claim --force </dev/null
  back_up
  ctl_in backup-tools backup claim "$(backup_url)"
  site_verify copy
}

# --- a standby site ---

late_mail() { # late_mail OLD-NAMESPACE: the sites use only each other's IP addresses, as two clusters would
  local n addresses networks=''
  release --set 'lateMail.receive.serviceType=ClusterIP,lateMail.receive.networks={192.0.2.0/24}'
  addresses=$(k get services -l app.kubernetes.io/component=late-mail -o 'jsonpath={.items[*].spec.clusterIP}')
  at "$1" secret_copy "$namespace" pillarbox-operator new-site-operator
  at "$1" release --set "lateMail.send.secretName=new-site-operator,lateMail.send.addresses={${addresses// /,}}"
  for n in 0 1 2; do
    at "$1" k rollout status --timeout=300s "deployment/pillarbox-late-mail-$n"
    networks+=,$(at "$1" pod_addresses "late-mail-$n")/32
  done
  await 30 "the policy blocks other networks" fails at "$1" answers late-mail-0 ctl --node tcp://new-site:2100 cluster status
  release --set "lateMail.receive.networks={${networks#,}}"
  await 60 "the policy admits the old site" at "$1" answers late-mail-0 ctl --node tcp://new-site:2100 cluster status
  for n in 0 1 2; do
    at "$1" k exec "deployment/pillarbox-late-mail-$n" -- /usr/bin/pillarbox ctl --node tcp://new-site:2100 cluster late-mail /old
  done
  release --set-json 'lateMail.receive.networks=[]'
}

follower_await_end() { k wait --for=condition=complete --timeout=300s job -l app.kubernetes.io/component=standby-site; }

promotion() { # The promoted site replaces the first one for later steps.
  local first=$namespace url
  url=$(backup_url)
  back_up
  site_install "$namespace-standby" --set standbySite.enabled=true --wait
  await 300 "the standby site has loaded the backup" at "$second" has_logged standby-site 'has the mail up to'
  under_load followed back_up # The mail after this backup is late mail.
  k scale statefulset/pillarbox-storage --replicas=0
  await 300 "the first site has stopped" is '' pods_of storage
  namespace=$second second=$first
  say "turning standbySite.enabled off too early, and on again"
  release --set standbySite.enabled=false
  fails ctl_in promote backup rotate "$url" || die "the standby site has taken a backup"
  k get deployment/pillarbox-promote
  release --set standbySite.enabled=true
  ctl_in promote cluster promote --from "$url" --force
  follower_await_end
  release --set standbySite.enabled=false
  is '' k get deployment/pillarbox-promote --ignore-not-found || die "the pod for the promotion has stayed"
  late_mail "$first"
  site_verify late-mail
  site_delete
  under_load promotion back_up
}

# --- the kustomize components ---

components_apply() { # components_apply PREFIX [COMPONENT]: installs the base with the components for a site with buckets
  local name
  base_secrets --mx 1 --relays 1
  for name in operator mx relay; do caller_secret $name; done
  secret_copy "$namespace" pillarbox-tls pillarbox-mx-tls
  overlay_write "$image" "{name: pillarbox-settings, literals: [MAIL_HOSTNAME=mail.example.test, MX_HOSTNAME=mx.example.test,
    'BACKUP_URL=$1/backups', 'ARCHIVE_URL=$1/archive']}"
  echo '  - {target: {kind: CronJob}, patch: "- {op: add, path: /spec/suspend, value: true}"}' >>"$work/overlay/kustomization.yaml"
  components_add backup backup-verify backup-bucket "${@:2}" archive
  overlay_apply >/dev/null
}

components() {
  local first=$namespace prefix name
  say "installing with kustomize"
  overlay_prepare "$root"
  echo 'archive.settle: 2s' >>"$work/overlay/storage.yaml"
  bucket_secrets
  prefix=$(new_prefix)
  components_apply "$prefix"
  await_whole 3
  port_25_is_on mx
  relays_have_own_key
  users_add
  attachment_archive
  under_load components bucket_backup
  back_up
  at "$first-standby" namespace_make
  namespace=$first-standby second=$first
  for name in backup-key bucket archive; do secret_copy "$first" "pillarbox-$name"; done
  site_delete
  components_apply "$prefix" standby-site
  await 300 "the standby site has loaded the backup" has_logged standby-site 'has the mail up to'
  ctl_in promote cluster promote --from "$prefix/backups" --force
  follower_await_end
  await_whole 3
  site_verify promoted
}
