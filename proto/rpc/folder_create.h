/* What OpMailboxCreate.special_use can hold besides one SPECIAL_USE_*. */
#ifndef PROTO_RPC_FOLDER_CREATE_H
#define PROTO_RPC_FOLDER_CREATE_H

/* The folder and its new parents start without rights. Needs LEVEL_SHARES, and is not for an actor. */
#define FOLDER_CREATE_PRIVATE 0x100u
/* The bits from here on are rights that an actor must have on the new folder, or none is made. Needs LEVEL_SHARES. */
#define FOLDER_CREATE_RIGHTS_SHIFT 16

#endif /* PROTO_RPC_FOLDER_CREATE_H */
