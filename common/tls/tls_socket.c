#include "common/tls/tls_socket.h"

#include <errno.h>
#include <openssl/ssl.h>
#include <pthread.h>
#include <stdint.h>
#include <string.h>
#include <sys/socket.h>

#include "common/mem.h"

enum {
    /* Reading this far beyond the caller's room completes the record that fills the room. */
    OVERREAD_BYTES = 17 * 1024,
    SCRATCH_BYTES = 64 * 1024 + OVERREAD_BYTES,
    /* Limits one call, even if the peer sends only records without application data. */
    READ_BYTES_MAX = 1024 * 1024,
};

struct tls_socket {
    uint8_t *input;  /* the thread's buffer during a read, or memory of its own if `owns_input` */
    uint32_t at, n;  /* input[at] to input[n - 1] are unread */
    uint32_t budget; /* bytes that the current call may still read from the socket */
    int fd;
    bool owns_input, more, eof;
};

static pthread_once_t once = PTHREAD_ONCE_INIT;
static pthread_key_t scratch_key;
static BIO_METHOD *method; /* NULL if initialization failed */
static _Atomic int method_type;

static uint8_t *get_scratch(void)
{
    uint8_t *scratch = pthread_getspecific(scratch_key);

    if (scratch)
        return scratch;
    scratch = mem_try(SCRATCH_BYTES);
    if (scratch && !pthread_setspecific(scratch_key, scratch))
        return scratch;
    mem_free(scratch);
    return NULL;
}

static void drop_input(struct tls_socket *t)
{
    if (t->owns_input)
        mem_free(t->input);
    t->input = NULL;
    t->at = t->n = 0;
    t->owns_input = false;
}

/* Returns as recv(2). A short read has emptied the socket, so the call does not read again. */
static ssize_t refill_input(struct tls_socket *t)
{
    uint32_t asked = t->budget < SCRATCH_BYTES ? t->budget : SCRATCH_BYTES;
    ssize_t n;

    drop_input(t);
    t->input = asked ? get_scratch() : NULL;
    if (!t->input) {
        errno = asked ? ENOMEM : EAGAIN;
        return -1;
    }
    n = recv(t->fd, t->input, asked, 0);
    t->budget = n == (ssize_t)asked ? t->budget - asked : 0;
    t->n = n > 0 ? (uint32_t)n : 0;
    t->eof = n == 0;
    return n;
}

static int read_bytes(BIO *bio, char *p, size_t n, size_t *ret)
{
    struct tls_socket *t = BIO_get_data(bio);

    *ret = 0;
    BIO_clear_retry_flags(bio);
    if (t->at == t->n && refill_input(t) < 0) {
        if (errno == EAGAIN || errno == EINTR)
            BIO_set_retry_read(bio);
        return -1;
    }
    *ret = n < t->n - t->at ? n : t->n - t->at;
    memcpy(p, t->input + t->at, *ret);
    t->at += (uint32_t)*ret;
    return *ret > 0;
}

static int write_bytes(BIO *bio, const char *p, size_t n, size_t *ret)
{
    const struct tls_socket *t = BIO_get_data(bio);
    ssize_t sent = send(t->fd, p, n, MSG_NOSIGNAL | (t->more ? MSG_MORE : 0));

    BIO_clear_retry_flags(bio);
    if (sent < 0 && (errno == EAGAIN || errno == EINTR))
        BIO_set_retry_write(bio);
    *ret = sent < 0 ? 0 : (size_t)sent;
    return sent < 0 ? -1 : 1;
}

static long handle_control(BIO *bio, int command, long number, void *p)
{
    const struct tls_socket *t = BIO_get_data(bio);

    (void)number;
    switch (command) {
    case BIO_CTRL_FLUSH:
        return 1;
    case BIO_CTRL_EOF:
        return t->eof;
    case BIO_C_GET_FD:
        if (p)
            *(int *)p = t->fd;
        return t->fd;
    default:
        return 0;
    }
}

static int destroy_bio(BIO *bio)
{
    struct tls_socket *t = BIO_get_data(bio);

    if (t)
        drop_input(t);
    mem_free(t);
    return 1;
}

static void create_method(void)
{
    int index = BIO_get_new_index(), type = index | BIO_TYPE_SOURCE_SINK | BIO_TYPE_DESCRIPTOR;
    BIO_METHOD *m = index < 0 ? NULL : BIO_meth_new(type, "klamm socket");

    if (!m || !BIO_meth_set_read_ex(m, read_bytes) || !BIO_meth_set_write_ex(m, write_bytes) ||
        !BIO_meth_set_ctrl(m, handle_control) || !BIO_meth_set_destroy(m, destroy_bio) ||
        pthread_key_create(&scratch_key, mem_free)) {
        BIO_meth_free(m);
        return;
    }
    method = m;
    method_type = type;
}

struct tls_socket *tls_socket_find(BIO *bio)
{
    return BIO_method_type(bio) == method_type ? BIO_get_data(bio) : NULL;
}

bool tls_socket_attach(SSL *s)
{
    BIO *in = SSL_get_rbio(s), *out = SSL_get_wbio(s), *bio;
    bool reads = !BIO_get_ktls_recv(in) && !tls_socket_find(in);
    bool writes = !BIO_get_ktls_send(out) && !tls_socket_find(out);
    struct tls_socket *t;

    if (!reads && !writes)
        return true;
    (void)pthread_once(&once, create_method);
    bio = method ? BIO_new(method) : NULL;
    if (!bio)
        return false;
    t = mem_new(struct tls_socket);
    t->fd = SSL_get_fd(s);
    BIO_set_data(bio, t);
    BIO_set_init(bio, 1);
    if (reads && BIO_up_ref(bio))
        SSL_set0_rbio(s, bio);
    if (writes && BIO_up_ref(bio))
        SSL_set0_wbio(s, bio);
    BIO_free(bio);
    return true;
}

void tls_socket_begin_read(struct tls_socket *t, size_t wanted)
{
    size_t buffered;

    if (!t)
        return;
    buffered = t->n - t->at;
    wanted = wanted < READ_BYTES_MAX ? wanted : READ_BYTES_MAX;
    t->budget = (uint32_t)(wanted > buffered ? wanted - buffered : 0) + OVERREAD_BYTES;
}

void tls_socket_end_read(struct tls_socket *t, bool keep)
{
    int error = errno;

    if (!t)
        return;
    t->budget = 0;
    if (!keep || t->at == t->n) {
        drop_input(t);
    } else if (!t->owns_input) {
        t->n -= t->at;
        t->input = memcpy(mem_resize(NULL, t->n), t->input + t->at, t->n);
        t->at = 0;
        t->owns_input = true;
    }
    errno = error;
}

bool tls_socket_has_input(const struct tls_socket *t)
{
    return t && t->at < t->n;
}

bool tls_socket_can_read(const struct tls_socket *t)
{
    return t && (t->at < t->n || t->budget);
}

void tls_socket_set_more(struct tls_socket *t, bool more)
{
    if (t)
        t->more = more;
}
