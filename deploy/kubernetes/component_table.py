"""The kustomize components that render.py derives from the chart. An overlay lists them in this order."""

from dataclasses import dataclass

Values = tuple[str, ...]


@dataclass(frozen=True)
class Component:
    name: str
    summary: str
    values: Values  # The chart's values that the component stands for.
    contexts: tuple[Values, ...] = ((),)  # Values that enable the workloads which it may have to patch.
    includes: Values = ()  # Components that it applies first.
    only: str = ""  # A pattern for the KIND/NAME of the objects that it covers.


# The chart is rendered with these placeholders. Pods read the real values from the overlay's ConfigMap pillarbox-settings.
SETTINGS = {
    "MAIL_HOSTNAME": "mail.example.test",
    "MX_HOSTNAME": "mx.example.test",
    "BACKUP_URL": "https://s3.example.test/backups",
    "ARCHIVE_URL": "https://s3.example.test/archive",
    "ARCHIVE_SECOND_URL": "https://s3.example.test/second",
}

SERVERS = ("api.enabled=true",)
JOBS = ("backup.enabled=true", "restore.enabled=true")
READERS = JOBS + ("backup.verify.enabled=true", "backup.tools.enabled=true")
KEY = ("backup.keySecretName=pillarbox-backup-key",)
BUCKET = KEY + (f"backup.bucket.url={SETTINGS['BACKUP_URL']}", "backup.bucket.secretName=pillarbox-bucket")
STANDBY = ("standbySite.enabled=true",)
SENDER = ("lateMail.send.addresses={192.0.2.10,192.0.2.11,192.0.2.12}", "lateMail.send.secretName=new-site-operator")
ARCHIVE = (f"archive.bucket.url={SETTINGS['ARCHIVE_URL']}", "archive.bucket.secretName=pillarbox-archive")
SECOND = (f"archive.secondBucket.url={SETTINGS['ARCHIVE_SECOND_URL']}", "archive.secondBucket.secretName=pillarbox-archive-second")
ARCHIVE_READERS = (READERS, BUCKET + STANDBY + SENDER)

COMPONENTS = (
    Component("mx-acme", "MX frontends answer ACME challenges, and use the certificate that the frontends order for them.",
              ("acme.enabled=true", "acme.contact=postmaster@example.test"), only="(Deployment|NetworkPolicy)/pillarbox-mx|StatefulSet/"),
    Component("mx-balancer", "MX frontends accept PROXY headers from 192.0.2.0/24, which stands for the balancer's network.",
              ("proxy.enabled=true", "proxy.networks={192.0.2.0/24}"), only="/pillarbox-mx"),
    Component("backup-verify", "A CronJob verifies all backups once a week.", ("backup.verify.enabled=true",), (JOBS,)),
    Component("backup-tools", "A pod waits for commands on backups.", ("backup.tools.enabled=true",), (JOBS,)),
    Component("backup-key", "Encrypts the backups.", KEY, (READERS,)),
    Component("backup-bucket", "Stores encrypted backups in a bucket instead of the claim.", BUCKET, (READERS + KEY,), includes=("backup-key",)),
    Component("standby-site", "Follows another site's backups until this site is promoted.", STANDBY,
              (BUCKET + ("backup.enabled=true", "backup.verify.enabled=true"),)),
    Component("rehearsal", "Declares a test copy, which takes no backups and sends no mail.", ("rehearsal.enabled=true",), (READERS + BUCKET,),
              includes=("no-zones",)),  # Its ClusterRoleBinding would replace that of production.
    Component("late-mail-receive", "Opens the storage pods to 192.0.2.0/24, which stands for the old site's network.",
              ("lateMail.receive.networks={192.0.2.0/24}",)),
    Component("late-mail-send", "Stops the storage pods, and mounts their volumes. The hostAliases stand for the new site's addresses.", SENDER),
    Component("archive", "Moves old attachments to a bucket.", ARCHIVE, ARCHIVE_READERS),
    Component("archive-second", "Adds the archive's second bucket.", SECOND, tuple(values + ARCHIVE for values in ARCHIVE_READERS)),
    Component("io-uring", "Uses the seccomp profile that allows io_uring.", ("ioUring.enabled=true",), (SERVERS,)),
)
