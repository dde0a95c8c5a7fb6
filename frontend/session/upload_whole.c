#include "frontend/session/upload.h"

#include "proto/base/scope.h"
#include "proto/message/message.h"

#define RECORD_BYTES_MAX (1024 * 1024) /* above what msg_limits_default allows */

static void parser_drop(struct msg_parser **parser)
{
    msg_parser_free(*parser);
}

static enum err record_of(struct slice text, struct buf *record)
{
    SCOPED(parser_drop) struct msg_parser *parser = NULL;
    TRY(msg_parser_new(&msg_limits_default, &parser));
    TRY(msg_parser_feed(parser, text));
    return msg_parser_finish(parser, record);
}

static void upload_drop(struct upload **upload)
{
    upload_free(*upload);
}

enum err upload_whole(struct backend *b, const struct upload_home *home, struct slice text,
                      const struct upload_request *req, struct arena *arena)
{
    SCOPED(upload_drop) struct upload *upload = NULL;
    SCOPED_BUF(record, RECORD_BYTES_MAX);
    SCOPED_REPLY(reply);
    TRY(record_of(text, &record));
    TRY(upload_begin(b, home, 1, text.n, &upload));
    TRY(upload_write(upload, text));
    TRY(upload_finish(upload, buf_slice(&record)));
    return upload_commit(upload, 0, req, arena, &reply);
}
