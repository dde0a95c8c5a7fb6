/* Patches what nng 1.x does when a connection is cut while a message is under way (deploy/docs/adr/0009). The linker
 * routes four of nng's own calls through this file (--wrap in proto/CMakeLists.txt).
 *
 * A transport moves a message in steps. If the pipe is closed between two of them, nni_aio_begin refuses the next step,
 * and no callback follows. The message's operation then never ends. Over tcp and ipc nng's one reaper thread waits for
 * it for ever; over TLS the pipe never learns that it is dead. Here a refused step ends with NNG_ECLOSED, which every
 * transport passes on. A refused operation that carries a message would leak it, so the message is freed here. */
#include <nng/nng.h>

void __real_nng_stream_send(nng_stream *stream, nng_aio *aio);
void __wrap_nng_stream_send(nng_stream *stream, nng_aio *aio);
void __real_nng_stream_recv(nng_stream *stream, nng_aio *aio);
void __wrap_nng_stream_recv(nng_stream *stream, nng_aio *aio);
int __real_nni_aio_begin(nng_aio *aio);
int __wrap_nni_aio_begin(nng_aio *aio);
void __wrap_nni_task_abort(void *task);

static _Thread_local const nng_aio *step; /* the one that this thread is about to begin */

void __wrap_nng_stream_send(nng_stream *stream, nng_aio *aio)
{
    step = aio;
    __real_nng_stream_send(stream, aio);
}

void __wrap_nng_stream_recv(nng_stream *stream, nng_aio *aio)
{
    step = aio;
    __real_nng_stream_recv(stream, aio);
}

int __wrap_nni_aio_begin(nng_aio *aio)
{
    bool is_step = aio == step;
    step = NULL;
    int refusal = __real_nni_aio_begin(aio);
    if (refusal != 0 && is_step) {
        nng_aio_finish(aio, NNG_ECLOSED);
    } else if (refusal != 0) {
        nng_msg_free(nng_aio_get_msg(aio));
        nng_aio_set_msg(aio, NULL);
    }
    return refusal;
}

/* nng marks a stopped operation as idle although another thread is about to finish it, and then frees it under that
 * thread; most often in nng 1.9 to 1.11. Each operation that has begun is finished, so it stays busy until then. */
void __wrap_nni_task_abort(void *task)
{
    (void)task;
}
