# Configuration of the storage nodes. What differs from pod to pod is in the environment, which overrides this file.
data_dir: /var/lib/pillarbox
storage.listen: tcp://*:2100
storage.publish: tcp://*:2101
storage.admin: "*:2081"
cluster.start: auto
# Of each shard, in a new cluster. `ctl cluster replicas` changes the number later.
cluster.first_replicas: 3
cluster.seeds: tcp://$(STORAGE_NAME)-0.$(STORAGE_NAME):2100,tcp://$(STORAGE_NAME)-1.$(STORAGE_NAME):2100,tcp://$(STORAGE_NAME)-2.$(STORAGE_NAME):2100
cluster.peer_listen: tcp://*:2102
cluster.certificate: /etc/pillarbox/cluster/tls.crt
cluster.key: /etc/pillarbox/cluster/tls.key
cluster.node_ca: /etc/pillarbox/cluster/node-ca.crt
cluster.frontend_ca: /etc/pillarbox/cluster/frontend-ca.crt
