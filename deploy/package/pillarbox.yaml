# The configuration of Pillarbox. `man pillarbox.yaml` explains every key.
# `pillarbox setup DOMAIN` adds the host name and a certificate. After a change, run `pillarbox reload`.

data_dir: /var/lib/pillarbox

# Mail from other servers. It is answered "try again later" until there is a domain.
smtp.listen: "*:25"

# Users. No password is taken until there is a certificate. An empty value closes a port.
submission.listen: "*:587"
submissions.listen: "*:465"
imap.listen: "*:143"
imaps.listen: "*:993"
pop3.listen: "*:110"
pop3s.listen: "*:995"
managesieve.listen: "*:4190"

# These two ask for no password, so keep them on loopback or a private network.
lmtp.listen: 127.0.0.1:2424
admin.listen: 127.0.0.1:2080
