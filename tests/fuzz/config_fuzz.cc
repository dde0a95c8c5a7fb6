/* The configuration file: any bytes are loaded or refused with a reason, and what was loaded is printed as a file that
 * loads to the same. The same bytes are also the API server's Scale, Node and Pod, the address of a pod, and
 * the HOST:PORT of a URL. */
#include <cstdlib>
#include <string>
#include <sys/mman.h>
#include <unistd.h>

extern "C" {
#include "deploy/config/config.h"
#include "deploy/config/connections/kubernetes.h"
#include "frontend/dns/endpoint.h"
#include "proto/base/scope.h"
}

namespace
{

void must(bool x)
{
    if (!x) {
        abort();
    }
}

/* A file in memory; /proc names it, so nothing touches a disk. */
class MemoryFile
{
  public:
    MemoryFile(const uint8_t *p, size_t n) : fd_(memfd_create("config", MFD_CLOEXEC))
    {
        must(fd_ >= 0 && write(fd_, p, n) == static_cast<ssize_t>(n));
        path_ = "/proc/self/fd/" + std::to_string(fd_);
    }
    ~MemoryFile()
    {
        close(fd_);
    }
    const char *path() const
    {
        return path_.c_str();
    }

  private:
    int fd_;
    std::string path_;
};

/* Loads, and prints into `out`; false when it was refused. */
bool load(slice text, buf *out)
{
    MemoryFile file(text.p, text.n);
    config c;
    buf why;
    buf_init(&why, 64 * 1024);
    err e = config_load(&c, file.path(), nullptr, 0, &why);
    must(e == OK || why.len > 0);
    buf_fini(&why);
    if (e != OK) {
        return false;
    }
    must(config_print(&c, out) == OK);
    config_fini(&c);
    return true;
}

void use_as_scale(slice text)
{
    SCOPED_BUF(why, 1024);
    kubernetes_scale scale = {UINT32_MAX, 0};
    if (kubernetes_scale_parse(text, &scale, &why) == OK) {
        must(scale.replicas <= INT32_MAX && scale.existing > 0 && why.len == 0);
    } else {
        must(scale.replicas == UINT32_MAX && why.len > 0);
    }
}

void use_as_node_and_pod(slice text)
{
    SCOPED_BUF(why, 1024);
    char zone[16] = "";
    const char *end = nullptr;
    must(kubernetes_node_parse(text, zone, sizeof(zone), &why) == OK ? why.len == 0 : zone[0] == '\0' && why.len > 0);
    buf_reset(&why);
    must(kubernetes_pod_parse(text, "1", &end, &why) == OK ? why.len == 0 : end == nullptr && why.len > 0);
}

void use_as_endpoint(slice text)
{
    endpoint e;
    must(endpoint_parse(text, 25, &e) != OK || (e.host.n > 0 && e.host.n <= text.n && e.port != 0));
}

/* An address that names a pod leads to those of the other pods. */
void use_as_address(const std::string &address)
{
    static char name[] = "storage";
    config c = {};
    c.cluster_statefulset = name;
    uint32_t ordinal;
    char other[64];
    const bool names_pod = kubernetes_ordinal(&c, address.c_str(), &ordinal);
    const err e = kubernetes_address(&c, address.c_str(), 17, other, sizeof(other));
    must(names_pod == (e != ERR_INVAL));
    must(e != OK || (kubernetes_ordinal(&c, other, &ordinal) && ordinal == 17));
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    buf first;
    buf second;
    buf_init(&first, size_t{1} << 20);
    buf_init(&second, size_t{1} << 20);
    if (load(slice_make(data, size), &first)) {
        must(load(buf_slice(&first), &second));
        must(slice_eq(buf_slice(&first), buf_slice(&second)));
    }
    buf_fini(&first);
    buf_fini(&second);
    use_as_scale(slice_make(data, size));
    use_as_node_and_pod(slice_make(data, size));
    use_as_endpoint(slice_make(data, size));
    use_as_address(std::string(data, data + size));
    return 0;
}
