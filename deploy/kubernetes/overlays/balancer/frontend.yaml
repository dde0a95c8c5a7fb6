# Ports for the balancer, beside those of the base. They are set by the environment, so that the ConfigMap stays yours.
# 192.0.2.0/24 stands for the balancer's network, here and in network-policy.yaml.
# The variables keep their places when the base gets more, since other overlays patch them by index.
- op: add
  path: /spec/template/spec/containers/0/env/1
  value: {name: PILLARBOX_PROXY_NETWORKS, value: 192.0.2.0/24}
- op: add
  path: /spec/template/spec/containers/0/env/2
  value: {name: PILLARBOX_SMTP_PROXY_LISTEN, value: "*:3025"}
- op: add
  path: /spec/template/spec/containers/0/ports/-
  value: {name: proxy-25, containerPort: 3025}
- op: add
  path: /spec/template/spec/containers/0/env/3
  value: {name: PILLARBOX_SUBMISSION_PROXY_LISTEN, value: "*:3587"}
- op: add
  path: /spec/template/spec/containers/0/ports/-
  value: {name: proxy-587, containerPort: 3587}
- op: add
  path: /spec/template/spec/containers/0/env/4
  value: {name: PILLARBOX_SUBMISSIONS_PROXY_LISTEN, value: "*:3465"}
- op: add
  path: /spec/template/spec/containers/0/ports/-
  value: {name: proxy-465, containerPort: 3465}
- op: add
  path: /spec/template/spec/containers/0/env/5
  value: {name: PILLARBOX_IMAP_PROXY_LISTEN, value: "*:3143"}
- op: add
  path: /spec/template/spec/containers/0/ports/-
  value: {name: proxy-143, containerPort: 3143}
- op: add
  path: /spec/template/spec/containers/0/env/6
  value: {name: PILLARBOX_IMAPS_PROXY_LISTEN, value: "*:3993"}
- op: add
  path: /spec/template/spec/containers/0/ports/-
  value: {name: proxy-993, containerPort: 3993}
- op: add
  path: /spec/template/spec/containers/0/env/7
  value: {name: PILLARBOX_POP3_PROXY_LISTEN, value: "*:3110"}
- op: add
  path: /spec/template/spec/containers/0/ports/-
  value: {name: proxy-110, containerPort: 3110}
- op: add
  path: /spec/template/spec/containers/0/env/8
  value: {name: PILLARBOX_POP3S_PROXY_LISTEN, value: "*:3995"}
- op: add
  path: /spec/template/spec/containers/0/ports/-
  value: {name: proxy-995, containerPort: 3995}
- op: add
  path: /spec/template/spec/containers/0/env/9
  value: {name: PILLARBOX_MANAGESIEVE_PROXY_LISTEN, value: "*:7190"}
- op: add
  path: /spec/template/spec/containers/0/ports/-
  value: {name: proxy-4190, containerPort: 7190}
