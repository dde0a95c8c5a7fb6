# Configuration of the frontends and the relays.
hostname: mail.example.test
# For `ctl domain dns`: the Services have the standard ports, and mail leaves from addresses that only you know.
public.ports: standard
public.spf: "unknown"
frontend.storage: tcp://$(STORAGE_NAME)-0.$(STORAGE_NAME):2100,tcp://$(STORAGE_NAME)-1.$(STORAGE_NAME):2100,tcp://$(STORAGE_NAME)-2.$(STORAGE_NAME):2100
# The pods have no CPU limit, so the program would start a loop for each CPU of the host.
frontend.threads: 2
cluster.certificate: /etc/pillarbox/cluster/tls.crt
cluster.key: /etc/pillarbox/cluster/tls.key
cluster.node_ca: /etc/pillarbox/cluster/node-ca.crt
tls.certificate: /etc/pillarbox/tls/tls.crt
tls.key: /etc/pillarbox/tls/tls.key
auth.key_file: /etc/pillarbox/login/key
# The MX frontends serve port 25. They open it whatever this key says.
smtp.listen: ""
submission.listen: "*:2587"
submissions.listen: "*:2465"
imap.listen: "*:2143"
imaps.listen: "*:2993"
pop3.listen: "*:2110"
pop3s.listen: "*:2995"
managesieve.listen: "*:2419"
admin.listen: "*:2080"
lmtp.listen: "*:2424"
# LMTP asks for no password. Until you list the network of the pods that deliver by it, only loopback is accepted.
lmtp.networks: ""
