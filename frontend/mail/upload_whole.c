#include "frontend/mail/upload_whole.h"

#include "proto/base/scope.h"
#include "proto/message/message.h"

#define RECORD_BYTES_MAX (1024 * 1024) /* above what msg_limits_default allows */

struct whole {
    struct msg_parser *parser;
    struct upload *upload;
};

static void whole_fini(struct whole *w)
{
    msg_parser_free(w->parser);
    upload_free(w->upload);
}

static enum err whole_begin(struct whole *w, struct backend *b, const struct upload_commit_shard *commit_shard,
                            uint64_t bytes)
{
    TRY(msg_parser_new(&msg_limits_default, &w->parser));
    return upload_begin(b, commit_shard, 1, bytes, &w->upload);
}

static enum err whole_write(struct whole *w, struct slice text)
{
    TRY(msg_parser_feed(w->parser, text));
    return upload_write(w->upload, text);
}

static enum err whole_commit(struct whole *w, const struct upload_request *req, struct arena *arena,
                             struct backend_reply *out)
{
    SCOPED_BUF(record, RECORD_BYTES_MAX);
    TRY(msg_parser_finish(w->parser, &record));
    TRY(upload_finish(w->upload, buf_slice(&record)));
    return upload_commit(w->upload, 0, req, arena, out);
}

enum err upload_whole(struct backend *b, const struct upload_commit_shard *commit_shard, struct slice text,
                      const struct upload_request *req, struct arena *arena)
{
    SCOPED(whole_fini) struct whole w = {NULL, NULL};
    SCOPED_REPLY(reply);
    TRY(whole_begin(&w, b, commit_shard, text.n));
    TRY(whole_write(&w, text));
    return whole_commit(&w, req, arena, &reply);
}

enum err upload_spooled(struct backend *b, const struct upload_commit_shard *commit_shard,
                        const struct spooled_message *mail, const struct upload_request *req, struct arena *arena,
                        struct backend_reply *out)
{
    SCOPED(whole_fini) struct whole w = {NULL, NULL};
    SCOPED_BUF(scratch, SPOOLED_PIECE_BYTES);
    struct slice piece = slice_make(NULL, 0);
    TRY(whole_begin(&w, b, commit_shard, spooled_bytes(mail)));
    for (uint64_t at = 0; at < spooled_bytes(mail); at += piece.n) {
        TRY(spooled_read(mail, at, &scratch, &piece));
        TRY(whole_write(&w, piece));
    }
    return whole_commit(&w, req, arena, out);
}
