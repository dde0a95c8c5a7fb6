/* The bytes of a program. Commands and tags are named in them, so the order of the table does not matter. Jumps only go
 * forward, and stay inside their block.
 *
 *     program   = "Sv" version:u8 known-extensions:u8 required:le64 *operation
 *     operation = COMMAND call / TEST call / BLOCK call bytes:le32 *operation / NOT
 *               / (JUMP / JUMP_IF_TRUE / JUMP_IF_FALSE) bytes:le32
 *     call      = name line column needs n:u8 *(name argument) n:u8 *argument
 *     argument  = ABSENT / BARE / NUMBER number / STRINGS n *string
 *     name      = length:u8 bytes
 *     string    = (2 * length + has-variables) bytes
 *
 * Other numbers are varints. `needs` has the extensions that an `ihave` must have found before the call. */
#pragma once

#include "frontend/sieve/engine/sieve_command.h"
#include "proto/base/bytes.h"

/* Raise it when the bytes or the meaning of a program change, as when a command gets other positional arguments. */
#define SIEVE_PROGRAM_VERSION 1
#define SIEVE_PROGRAM_HEAD_BYTES 12

enum sieve_operation {
    SIEVE_OP_COMMAND = 1,
    SIEVE_OP_TEST,
    SIEVE_OP_BLOCK,
    SIEVE_OP_NOT,
    SIEVE_OP_JUMP,
    SIEVE_OP_JUMP_IF_TRUE,
    SIEVE_OP_JUMP_IF_FALSE
};

MUST_CHECK enum err sieve_program_write_head(struct buf *out, uint64_t required);
/* Of a program that is current. */
uint64_t sieve_program_required(struct slice program);
MUST_CHECK enum err sieve_program_write_call(struct buf *out, enum sieve_operation operation,
                                             const struct sieve_call *call, uint64_t needs);

#define SIEVE_FEW_STRINGS 8

/* A call as it is read, with room for what most calls need. */
struct sieve_read_call {
    struct sieve_call call;
    struct slice name;
    uint64_t needs;
    size_t n_strings; /* of all arguments */
    struct sieve_tagged tags[SIEVE_TAGS_MAX];
    struct slice few[SIEVE_FEW_STRINGS];
};

/* Reads a call and expands its variables. The caller has zeroed `call` and set its `eval` and `scratch`. ERR_CORRUPT,
 * and the errors of sieve_variables_expand. */
MUST_CHECK enum err sieve_program_read_call(struct reader *code, struct sieve_read_call *io);

struct sieve_skipped_call {
    struct slice name;
    bool tagged;       /* it has the tag that was asked for */
    struct slice text; /* its last positional string, as it was written */
    bool has_variables;
};
struct sieve_skipped_call sieve_program_skip_call(struct reader *code, const char *tag);
