/* What OpMailboxCreate.special_use can hold besides one SPECIAL_USE_*. */
#ifndef PROTO_RPC_FOLDER_CREATE_H
#define PROTO_RPC_FOLDER_CREATE_H

/* The folder and its new parents start without rights. Needs LEVEL_SHARES, and is not for an actor. */
#define FOLDER_CREATE_PRIVATE 0x100u

#endif /* PROTO_RPC_FOLDER_CREATE_H */
