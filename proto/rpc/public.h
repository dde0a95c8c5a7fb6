/* The names of the two settings of the kind SETTING_PUBLIC. Frontends may write only their own, and the operator's goes
 * before it. */
#ifndef PROTO_RPC_PUBLIC_H
#define PROTO_RPC_PUBLIC_H

#define PUBLIC_BY_OPERATOR "operator"
#define PUBLIC_BY_FRONTENDS "frontends"

#endif /* PROTO_RPC_PUBLIC_H */
