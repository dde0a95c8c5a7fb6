/* Typed RPC calls, generated from the table in method_table.h.
 *
 * Each method has a function rpc_NAME that pairs a request with the variable for its reply. The compiler checks both
 * types. The function sends nothing; pass its result to a client such as backend_call or verb_call:
 *
 *     const Pb__ReadWebhooksResult *all;
 *     TRY(verb_directory_call(v, rpc_webhooks(&request, &all)));
 *
 * Pass NULL instead of the variable to discard the reply. A method without a reply has no second parameter. The client
 * says which arena owns the reply. */
#pragma once

#include <string.h>

#include <protobuf-c/protobuf-c.h>

#include "proto/rpc/method.h"

/* Create it with rpc_NAME only, because filling in the fields bypasses the check of the types. */
struct method_call {
    enum method method;
    const ProtobufCMessage *request; /* NULL sends an empty request. */
    void *out_reply;                 /* The address of the caller's pointer to the reply, or NULL. */
};

/* Stores a reply in the caller's variable, if there is one. Clients use it, with a message of the method's type. */
static inline void method_reply_store(void *out_reply, const ProtobufCMessage *reply)
{
    if (out_reply != NULL) {
        memcpy(out_reply, &reply, sizeof(void *));
    }
}

/* Returns the reply that a call has received, for a client that treats one method specially. The caller must have asked
 * for the reply. */
static inline const void *method_reply_of(struct method_call call)
{
    const void *reply;
    memcpy(&reply, call.out_reply, sizeof(reply));
    return reply;
}

/* Lets a caller that modifies the reply pass the address of a pointer that is not const. The type is still checked. */
#define RPC_MUTABLE(out_reply) ((const __typeof__(**(out_reply)) **)(out_reply))

#define METHOD_CALL_BODY(NAME, out_reply)                                                                              \
    {                                                                                                                  \
        const struct method_call call = {METHOD_##NAME, (const ProtobufCMessage *)(const void *)request, out_reply};   \
        return call;                                                                                                   \
    }
#define METHOD_CALL_WITHOUT_REPLY(NAME, name, req, rep)                                                                \
    struct Pb__##req;                                                                                                  \
    static inline struct method_call rpc_##name(const struct Pb__##req *request) METHOD_CALL_BODY(NAME, NULL)
#define METHOD_CALL_WITH_REPLY(NAME, name, req, rep)                                                                   \
    struct Pb__##req;                                                                                                  \
    struct Pb__##rep;                                                                                                  \
    static inline struct method_call rpc_##name(const struct Pb__##req *request, const struct Pb__##rep **out_reply)   \
        METHOD_CALL_BODY(NAME, (void *)out_reply)

/* The reply column of METHOD_WRITE_LIST expands to one of these two macros and the reply's message. */
#define METHOD_CALL_FOR_NONE METHOD_CALL_WITHOUT_REPLY, None
#define METHOD_CALL_FOR_RESULT(name, message) METHOD_CALL_WITH_REPLY, message
#define METHOD_CALL_DEFINE(NAME, name, req, form, rep) form(NAME, name, req, rep)
#define METHOD_CALL_EXPAND(...) METHOD_CALL_DEFINE(__VA_ARGS__)
#define METHOD_CALL_OF_WRITE(NAME, name, number, req, rep, ...)                                                        \
    METHOD_CALL_EXPAND(NAME, name, req, METHOD_CALL_FOR_##rep)
#define METHOD_CALL_OF_READ(NAME, name, number, req, rep, ...) METHOD_CALL_WITH_REPLY(NAME, name, req, rep)

METHOD_WRITE_LIST(METHOD_CALL_OF_WRITE)
METHOD_READ_LIST(METHOD_CALL_OF_READ)
