/* tcp://NAME:PORT while DNS is out of date. A pod that restarts has a new IP address, and caches give the old one, or
 * none, for half a minute. Its peers see where its connections come from, and the same port is dialed there. */
#pragma once

#include <stdbool.h>

#define RPC_IP_BYTES 46 /* as text, with the NUL */
#define RPC_IP_URL_BYTES 64

/* "10.1.2.3" or "fd00::3"; empty: none. */
struct rpc_ip {
    char text[RPC_IP_BYTES];
};

/* The other end of a socket; empty if that has no IP address. */
struct rpc_ip rpc_ip_of_peer(int fd);
/* Empty unless the text is an IP address. */
struct rpc_ip rpc_ip_parse(const char *text);
/* Whether it is a tcp url whose host is looked up in DNS. */
bool rpc_url_has_name(const char *url);
/* The url with the IP address in place of its name. False: one of them is missing. */
bool rpc_url_with_ip(const char *url, const struct rpc_ip *ip, char out[RPC_IP_URL_BYTES]);
/* Whether both are tcp urls of one host. */
bool rpc_url_same_host(const char *a, const char *b);
